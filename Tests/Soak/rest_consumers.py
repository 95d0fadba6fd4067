"""A consumer instance of REST Proxy v2."""

import base64


class RestConsumer:
    """Reads committed records from the start. `api` is a `managed.Client`."""

    def __init__(self, api, group, topics):
        self._api = api
        settings = {"auto.offset.reset": "earliest", "isolation.level": "read_committed"}
        self._path = api("POST", f"/consumers/{group}", settings)["base_uri"].removeprefix(api.url)
        api("POST", f"{self._path}/subscription", {"topics": topics})

    def fetch(self):
        """The next values of one topic."""
        return [base64.b64decode(record["value"]) for record in self._api.get(f"{self._path}/records", timeout=200)]

    def commit(self):
        self._api("POST", f"{self._path}/offsets")

    def close(self):
        self._api("DELETE", self._path)

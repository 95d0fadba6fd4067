"""Tenants that come and go, each with new names for everything."""

import multiprocessing
from types import SimpleNamespace

from cluster import wait_until
from managed import Client
from receivers import SECRET
from registries import Registry, json_schema, protobuf
from soaked import EXPIRY_SECONDS, KINDS
from visits import Tenant, Visit

PROTOCOLS = ["classic", "consumer", "share", "rest"]
QUOTAS = {"producer_byte_rate": 100_000, "consumer_byte_rate": 1_000_000, "request_percentage": 100}
# A fork of the run itself would inherit the threads of librdkafka.
PROCESSES = multiprocessing.get_context("forkserver")
PROCESSES.set_forkserver_preload(["httpcore", "httpcore2", "mirrors", "order_schemas", "registries"])


class Tenants:
    """A tidy tenant closes its clients and deletes all that it has. Any other one abandons what expires by itself."""

    def __init__(self, cluster, receivers, crew):
        self._cluster, self._receivers, self._crew = cluster, receivers, crew
        # The rules that must fire, because their group is left with a lag.
        self.breached_rules = set()
        for kind in KINDS:
            cluster.add_topic(f"commons-{kind}", kind, 1)

    def live(self, number):
        """The whole life of one tenant. Any 60 in a row have all combinations."""
        tenant = Tenant(f"tenant{number:05}", list(KINDS)[number % 3], PROTOCOLS[number % 4], number % 5 < 3)
        node = number // 3 % 3
        operator = Client(self._cluster, node=node)
        # The process of the visit gets a copy of this client, and a cluster cannot be pickled.
        own = Client(SimpleNamespace(port=self._cluster.port), tenant.name, node, tenant.name)
        registry = Registry(self._cluster, tenant.name, node, tenant.name)
        self._admit(tenant, operator)
        self._furnish(tenant, own, registry)
        self._visit(tenant, own)
        self._add_alerts(tenant, own)
        for subject in (f"{tenant.topic}-value", f"{tenant.name}-json", f"{tenant.name}-protobuf"):
            registry("DELETE", f"/subjects/{subject}")
        if not tenant.is_tidy and self._crew.stopping.wait(EXPIRY_SECONDS):
            return
        self._clear(tenant, own, registry)
        self._dismiss(tenant, operator)
        self._crew.count("tenants that cleaned up" if tenant.is_tidy else "tenants that abandoned their clients")

    def _admit(self, tenant, operator):
        name = tenant.name
        operator("PUT", "users", {"password": name}, name=name)
        grant = {"principal": f"User:{name}", "operation": "ALL", "resource_name": name, "pattern_type": "PREFIXED"}
        acls = [grant | {"resource_type": kind} for kind in ("TOPIC", "GROUP", "TRANSACTIONAL_ID")]
        acls.append(grant | {"resource_type": "TOPIC", "resource_name": tenant.commons, "pattern_type": "LITERAL"})
        operator("POST", "acls", {"acls": acls})
        operator("PATCH", "quotas", {"user": name, "values": QUOTAS})
        receiver = {"name": name, "format": "webhook", "url": f"{self._receivers.url}/tenants", "secret": SECRET}
        operator("POST", "alerts/receivers", receiver)
        if tenant.protocol == "share":
            change = {"set": {"share.auto.offset.reset": "earliest"}}
            operator("PATCH", "configs", change, type="group", name=tenant.group)
        self._cluster.add_topic(tenant.topic, tenant.kind, 2, {"confluent.value.schema.validation": "true"})

    def _furnish(self, tenant, own, registry):
        """The token is left to expire."""
        name = tenant.name
        own("PUT", f"topics/{tenant.topic}/note", {"remark": f"{name}-remark"})
        own("POST", "tokens", {"lifetime_seconds": 30})
        registry.register(f"{name}-json", json_schema({"title": f"{name}_json", "type": "object"}))
        registry.register(f"{name}-protobuf", protobuf(f'syntax = "proto3"; message {name}_protobuf {{}}'))

    def _visit(self, tenant, own):
        settings = self._cluster.settings(tenant.name, "SCRAM-SHA-256", tenant.name, tls=True)
        receiving, sending = PROCESSES.Pipe(duplex=False)
        process = PROCESSES.Process(target=Visit(tenant, settings, own).run, args=(sending,), daemon=True)
        with receiving:
            with sending:
                process.start()
            failure = receiving.recv() if receiving.poll(600) else "the clients hang"
        process.kill()
        process.join()
        if failure:
            self._crew.report(f"{tenant}: {failure}")

    def _add_alerts(self, tenant, own):
        """The silence is left to expire, and the rule of a tenant that has left a lag then fires."""
        rule = f"{tenant.name}-rule"
        if not tenant.is_tidy:
            self.breached_rules.add(rule)
        own("POST", "alerts/rules", {"name": rule, "group": tenant.group, "topic": tenant.topic, "measure": "records",
                                     "threshold": 3, "receivers": [tenant.name]})
        own("POST", "alerts/silences", {"rule": rule, "duration_seconds": 15})

    def _clear(self, tenant, own, registry):
        own("DELETE", "alerts/rules", name=f"{tenant.name}-rule")
        for subject in (f"{tenant.topic}-value", f"{tenant.name}-json", f"{tenant.name}-protobuf"):
            registry("DELETE", f"/subjects/{subject}", permanent="true")
        # As in Kafka, a share group does not expire.
        if tenant.is_tidy or tenant.protocol == "share":
            wait_until(lambda: not own.get("group", id=tenant.group)["members"], 20, f"{tenant.group} is empty", 1)
            own("DELETE", "group", id=tenant.group)
        else:
            wait_until(lambda: own.request("GET", "group", id=tenant.group)[0] == 404, 30, f"{tenant.group} expires", 2)
        own("DELETE", f"topics/{tenant.topic}")

    def _dismiss(self, tenant, operator):
        name = tenant.name
        if tenant.protocol == "share":
            operator("PATCH", "configs", {"delete": ["share.auto.offset.reset"]}, type="group", name=tenant.group)
        operator("DELETE", "alerts/receivers", name=name)
        operator("PATCH", "quotas", {"user": name, "values": dict.fromkeys(QUOTAS)})
        operator("DELETE", "acls", resource_type="ANY", principal=f"User:{name}")
        operator("DELETE", "users", name=name)

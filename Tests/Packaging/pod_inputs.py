"""The variables and the files that the kubelet gives a container."""

import base64
import os
import pathlib
import re
import shutil
import tempfile

from control_plane import API_ADDRESS


class Unavailable(Exception):
    """The container has to wait. The arguments are the kubelet's reason and a message."""


def expand(text, variables):
    return re.sub(r"\$\$|\$\(([^)]+)\)", lambda match: variables.get(match[1], match[0]) if match[1] else "$", text)


def field(pod, reference):
    part, name, key = re.fullmatch(r"(\w+)\.(\w+)(?:\['(.*)'\])?", reference["fieldPath"]).groups()
    return pod[part].get(name, {}).get(key, "") if key else pod[part][name]


def contents(find, kind, reference, keys=()):
    """The bytes for each key of a Secret or a ConfigMap. `find` takes a resource and a name."""
    is_secret = kind.startswith("secret")
    name = reference.get("secretName") or reference["name"]
    item = find("secrets" if is_secret else "configmaps", name) or {}
    values = {key: base64.b64decode(text) if is_secret else text.encode() for key, text in item.get("data", {}).items()}
    values |= {key: base64.b64decode(text) for key, text in item.get("binaryData", {}).items()}
    if not reference.get("optional") and not (item and set(keys) <= set(values)):
        raise Unavailable("CreateContainerConfigError", f"{kind} {name} or one of its keys {keys} was not found")
    return values


def variables_of(find, pod, container):
    variables = {"HOSTNAME": pod["metadata"]["name"], "KUBERNETES_SERVICE_HOST": API_ADDRESS, "KUBERNETES_SERVICE_PORT": "443"}
    for source in container.get("envFrom", []):
        [kind] = set(source) - {"prefix"}
        for key, value in contents(find, kind, source[kind]).items():
            variables[source.get("prefix", "") + key] = value.decode()
    for entry in container.get("env", []):
        if "valueFrom" not in entry:
            variables[entry["name"]] = expand(entry.get("value", ""), variables)
            continue
        [(kind, reference)] = entry["valueFrom"].items()
        if kind == "fieldRef":
            variables[entry["name"]] = field(pod, reference)
        elif (value := contents(find, kind, reference, [reference["key"]]).get(reference["key"])) is not None:
            variables[entry["name"]] = value.decode()
    return variables


def files_of(find, pod, token, kind, source):
    """The bytes for each path of a volume. `token` takes the audience of a service account's token."""
    if kind == "projected":
        return {path: value for part in source["sources"] for entry in part.items()
                for path, value in files_of(find, pod, token, *entry).items()}
    if kind == "serviceAccountToken":
        return {source["path"]: token(source.get("audience")).encode()}
    if kind == "downwardAPI":
        return {item["path"]: field(pod, item["fieldRef"]).encode() for item in source["items"]}
    assert kind in ("secret", "configMap"), f"the runner has no volumes of the kind {kind}"
    items = source.get("items", [])
    values = contents(find, kind, source, [item["key"] for item in items])
    return {item["path"]: values[item["key"]] for item in items if item["key"] in values} if items else values


def project(folder, files, mode, group):
    """Replaces all files at once: each is a link through the link ..data, which moves to a new directory."""
    version = pathlib.Path(tempfile.mkdtemp(prefix="..", dir=folder))
    version.chmod(0o755)
    for name, value in files.items():
        path = version / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(value)
        path.chmod(mode if group is None else mode | 0o440)
        os.chown(path, 0, group or 0)
    (folder / "..data_tmp").symlink_to(version.name)
    (folder / "..data_tmp").replace(folder / "..data")
    wanted, present = set(os.listdir(version)), set(os.listdir(folder)) - {"..data", version.name}
    for name in wanted - present:
        (folder / name).symlink_to(f"..data/{name}")
    for name in present - wanted:
        shutil.rmtree(folder / name) if name.startswith("..") else (folder / name).unlink()

"""Roles and groups in ACLs: on the Kafka protocol, over HTTP, and for requests that go on to the controller."""

import base64
import contextlib
import json
import time
import uuid

import pytest
from cluster import log, wait_until
from cold_topics import CLOUD, new_node, new_topic
from command_line import Shell
from confluent_kafka import KafkaError, Producer
from managed import Client, managed_cluster
from messages import Connection
from oauth import MODULE, OAUTH, encode
from receivers import QUICK
from records import consume, deliver
from registries import Registry
from secured import AUTHORIZER, PLAIN, SECRETS, jaas
from stores import StoreNode

NODES = range(3)
USERS = ["viewer", "developer", "operator", "writer", "tuner"]
PASSWORD = "role-s3cret"
LISTENER = "listener.name.sasl_plaintext"
DENIED = KafkaError.TOPIC_AUTHORIZATION_FAILED


@pytest.fixture(scope="module")
def cluster(apus, request):
    users = jaas(PLAIN, user_admin=SECRETS["admin"], **{f"user_{user}": PASSWORD for user in USERS})
    with managed_cluster(apus, request, [
        f"{LISTENER}.sasl.enabled.mechanisms=PLAIN,OAUTHBEARER,SCRAM-SHA-256", f"{LISTENER}.plain.sasl.jaas.config={users}",
        f"{LISTENER}.oauthbearer.sasl.jaas.config={jaas(MODULE)}", "apus.sasl.oauthbearer.groups.claim.name=groups",
        (f"{LISTENER}.oauthbearer.sasl.server.callback.handler.class="
         f"{OAUTH}.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"),
        "apus.schema.registry.enable=true", *QUICK,
    ]) as cluster:
        shell(cluster).run("topics create --topic orders --partitions 1")
        yield cluster


def shell(cluster, user="admin"):
    file = cluster.client_file(user, password=SECRETS.get(user, PASSWORD))
    return Shell(cluster.program, "-b", cluster.plain, "--command-config", file)


def change(cluster, *lines):
    """Runs commands, and waits until all brokers know the result: one that knows a later topic also knows that."""
    marker = f"marker-{uuid.uuid4().hex}"
    for line in (*lines, f"topics create --topic {marker} --partitions 1"):
        shell(cluster).run(line)
    wait_until(lambda: all(marker in Client(cluster, node=node).list("topics", "name") for node in NODES), 20,
               "all brokers know the change", 0.1)


def token(groups):
    parts = [{"alg": "none"}, {"sub": "olga", "exp": time.time() + 600, "groups": groups}]
    return "".join(encode(json.dumps(part).encode()) + "." for part in parts)


def bearer(cluster, groups, node=0):
    """An HTTP client with a token. It reads JSON of any content type."""
    client = Registry(cluster, node=node)
    client.scheme = "Bearer"
    client.credentials = token(groups)
    return client


def log_in(connection, groups):
    connection.ask("SaslHandshake", 1, Mechanism="OAUTHBEARER")
    login = f"n,,\x01auth=Bearer {token(groups)}\x01\x01".encode()
    assert connection.ask("SaslAuthenticate", 2, AuthBytes=login)["ErrorCode"] == 0


def await_audit(cluster, *parts):
    wait_until(lambda: any(all(part in line for part in parts) for node in NODES for line in log(cluster, node).splitlines()),
               10, f"an audit line has {parts}", 0.1)


@contextlib.contextmanager
def logged_in(cluster, node, groups):
    with Connection(cluster.port + node) as connection:
        log_in(connection, groups)
        yield connection


def test_a_role_gives_its_acls_to_its_members(cluster):
    def write():
        return deliver(Producer(cluster.settings("writer", password=PASSWORD)), "orders", [b"record"])

    admin = shell(cluster)
    change(cluster, "acls add --allow-principal Role:writers --producer --topic orders", "roles add writers User:writer")
    assert write() == [None]
    [role] = admin.json("roles list writers")
    assert (role["members"], len(role["acls"])) == (["User:writer"], 3)
    assert admin.json("acls explain User:writer write topic:orders")["deciding_principal"] == "Role:writers"
    assert "is not in role" in admin.error("roles remove writers User:Writer")

    change(cluster, "roles remove writers User:writer")
    assert write() == [DENIED]
    change(cluster, "roles delete writers")
    assert "does not exist" in admin.error("roles list writers")


@pytest.mark.http
def test_groups_hold_at_brokers_at_the_controller_and_over_http(cluster):
    def outcomes(node, groups):
        with logged_in(cluster, node, groups) as connection:
            described = connection.ask("Metadata", 9, Topics=[{"Name": "team.a"}])
            topic = {"Name": "team.b", "NumPartitions": 1, "ReplicationFactor": 1}
            created = connection.ask("CreateTopics", 5, Topics=[topic], timeoutMs=30_000, validateOnly=True)
        status, _ = bearer(cluster, groups, node).request("POST", "topics", {"name": "team.b", "validate_only": True})
        return described["Topics"][0]["ErrorCode"], created["Topics"][0]["ErrorCode"], "ok" if status < 300 else status

    names = "--topic team. --resource-pattern-type prefixed"
    change(cluster, "topics create --topic team.a", "roles add team Group:staff --preset developer --prefix team.",
           f"acls add --allow-principal Group:guests --deny-principal Group:leavers --deny-principal Role:blocked {names}",
           "roles add blocked Group:interns")
    # The user is always the same, so that a cache by its name would show.
    for groups, is_allowed in [(["staff"], True), ([], False), (["guests"], True), (["staff", "leavers"], False),
                               (["guests", "interns"], False), (["Staff"], False), (["team"], False)]:
        expected = (0, 0, "ok") if is_allowed else (DENIED, DENIED, 403)
        assert [outcomes(node, groups) for node in NODES] == [expected] * 3, groups

    found = Client(cluster).get("acls/explain", principal="User:olga", groups="staff\ninterns", operation="READ",
                                resource_type="TOPIC", resource_name="team.a")
    assert (found["allowed"], found["deciding_principal"], found["roles"]) == (False, "Role:blocked", ["blocked", "team"])
    line = shell(cluster).run("acls explain User:olga read topic:team.a --member-of staff --member-of leavers").stdout
    assert line.startswith("denied: ACL: DENY ALL to Group:leavers")


@pytest.mark.http
def test_a_viewer_sees_all_but_records_and_changes_nothing(cluster):
    change(cluster, "roles add viewers User:viewer --preset viewer")
    api = Client(cluster, "viewer", password=PASSWORD)
    for path in ["overview", "brokers", "topics/orders", "topics/orders/partitions", "configs?type=topic&name=orders", "groups",
                 "transactions", "quorum", "log-dirs", "reassignments", "zones", "clients", "accounts", "acls", "roles",
                 "quotas", "balancer", "throughput", "findings"]:
        wait_until(lambda path=path: api.request("GET", path)[0] == 200, 30, f"a viewer gets {path}", 0.2)
    refused = [api.request("GET", "records", topic="orders"), api.request("POST", "topics", {"name": "seen"}),
               api.request("DELETE", "topics/orders"), api.request("DELETE", "roles", name="viewers"),
               api.request("PATCH", "roles", {"preset": "operator"}, name="viewers")]
    assert [status for status, _ in refused] == [403] * 5


def test_a_delegation_token_does_not_escape_the_denial_of_a_group(cluster):
    def create(groups):
        with logged_in(cluster, 0, groups) as connection:
            return connection.ask("CreateDelegationToken", 2, Renewers=[], MaxLifetimeMs=-1)["ErrorCode"]

    with logged_in(cluster, 0, ["contractors"]) as connection:
        earlier = connection.ask("CreateDelegationToken", 2, Renewers=[], MaxLifetimeMs=-1)["Hmac"]

        def ask(verb, **period):
            return connection.ask(f"{verb}DelegationToken", 2, Hmac=earlier, **period)["ErrorCode"]

        assert ask("Renew", RenewPeriodMs=-1) == 0
        change(cluster, "acls add --deny-principal Group:contractors --topic salaries")
        assert ask("Renew", RenewPeriodMs=-1) == KafkaError.DELEGATION_TOKEN_AUTHORIZATION_FAILED
        assert ask("Expire", ExpiryTimePeriodMs=10**9) == KafkaError.DELEGATION_TOKEN_AUTHORIZATION_FAILED
        assert ask("Expire", ExpiryTimePeriodMs=-1) == 0
    assert [create(["employees"]), create(["contractors"])] == [0, KafkaError.DELEGATION_TOKEN_AUTHORIZATION_FAILED]
    await_audit(cluster, "User:olga", "would escape a denial for Group:contractors")


def test_an_earlier_delegation_token_follows_a_later_denial_of_a_group(cluster):
    def describe():
        api = Client(cluster, created["TokenId"], password=base64.b64encode(created["Hmac"]).decode())
        return api.request("GET", "topics/bonuses")[0]

    change(cluster, "topics create --topic bonuses --partitions 1", "acls add --allow-principal User:olga --topic bonuses")
    with logged_in(cluster, 0, ["temps"]) as connection:
        created = connection.ask("CreateDelegationToken", 2, Renewers=[], MaxLifetimeMs=-1)
    before = describe()
    change(cluster, "acls add --deny-principal Group:temps --topic bonuses")
    assert (before, describe()) == (200, 403)


def test_a_connection_has_the_groups_of_its_latest_login(cluster):
    def describe(connection):
        return connection.ask("Metadata", 9, Topics=[{"Name": "orders"}])["Topics"][0]["ErrorCode"]

    change(cluster, "acls add --allow-principal Group:clerks --deny-principal Group:suspended --topic orders")
    for before, after, expected in [([], ["clerks"], [DENIED, 0]), (["clerks"], [], [0, DENIED]),
                                    (["clerks"], ["clerks", "suspended"], [0, DENIED])]:
        with logged_in(cluster, 0, before) as connection:
            first = describe(connection)
            log_in(connection, after)
            assert [first, describe(connection)] == expected, (before, after)


@pytest.mark.http
def test_the_audit_log_names_the_members_and_the_deciding_group(cluster):
    change(cluster, "acls add --allow-principal Group:keepers --operation alter --cluster", "roles add audited User:ann")
    bearer(cluster, ["keepers"])("PATCH", "roles", {"add": ["User:bob"], "remove": ["User:ann"]}, name="audited")
    await_audit(cluster, "User:olga", "role:audited add User:bob", "role:audited remove User:ann", "succeeded",
                "ALLOW ALTER to Group:keepers")


@pytest.mark.http
def test_an_alert_rule_follows_the_acls_of_its_owners_groups(cluster):
    def await_firing(*rules):
        wait_until(lambda: sorted(admin.list("alerts", "rule")) == list(rules), 60, f"only {rules} fire", 0.2)

    admin = Client(cluster)
    change(cluster, "topics create --topic watched --partitions 1",
           "acls add --allow-principal Group:watchers --consumer --topic watched --group watched")
    offsets = {"offsets": [{"topic": "watched", "partition": 0, "offset": 0}]}
    wait_until(lambda: admin.request("POST", "group/offsets", offsets, id="watched")[0] == 204, 20, "the group has an offset")
    admin.produce("watched", [{}])
    wait_until(lambda: admin.request("GET", "alerts/rules")[0] == 200, 30, "the inspector answers")
    for name, others in [("few", ["temps"]), ("many", [f"{number:036}" for number in range(60)])]:
        rule = {"name": name, "group": "watched", "measure": "records", "threshold": 0}
        bearer(cluster, ["watchers", *others])("POST", "alerts/rules", rule)
    await_firing("few", "many")
    assert [len(bearer(cluster, groups).list("alerts")) for groups in (["watchers"], [])] == [2, 0]

    change(cluster, "acls add --deny-principal Group:temps --group watched")
    await_firing("many")
    change(cluster, "acls add --deny-principal User:olga --group watched")
    await_firing()


@pytest.mark.http
def test_a_rest_consumer_joins_again_when_its_groups_change(cluster):
    def members(groups):
        bearer(cluster, groups).get(f"{instance}/records", timeout=100)
        status, found = admin.request("GET", f"{admin.v3}/consumer-groups/shifts/consumers")
        return {each["consumer_id"] for each in found["data"]} if status == 200 else set()

    admin = Client(cluster)
    instance = "/consumers/shifts/instances/one"
    change(cluster, "acls add --allow-principal Group:day --allow-principal Group:night --consumer --topic orders --group shifts")
    bearer(cluster, ["day"])("POST", "/consumers/shifts", {"name": "one"})
    bearer(cluster, ["day"])("POST", f"{instance}/subscription", {"topics": ["orders"]})
    first = wait_until(lambda: members(["day"]), 20, "the consumer joins")
    assert members(["day"]) == first
    wait_until(lambda: (found := members(["night"])) and not found & first, 20, "another member replaces it")
    bearer(cluster, ["night"])("DELETE", instance)


@pytest.mark.http
def test_a_subject_that_would_not_count_for_its_topic_is_refused(cluster):
    admin = Registry(cluster)
    tenant = bearer(cluster, ["acme"])
    number = {"schema": '"int"'}
    change(cluster, "roles add acme Group:acme --preset developer --prefix acme.",
           "acls add --allow-principal Role:acme --operation write --topic :.acme: --resource-pattern-type prefixed")
    admin.await_leader()
    for subject in (":.acme:acme.a-value", ":.acme:acme.a-shop.Order", ":.acme:shop.Order", ":.acme:granted.later-value"):
        status, error = tenant.request("POST", f"/subjects/{subject}/versions", number)
        assert status == 403 and "only through a group" in error["message"], error
    tenant.register("acme.b-value", {"schema": '"string"'})
    admin.register(":.acme:acme.c-value", number)
    tenant.register(":.acme:acme.c-value", {"schema": '"long"'})

    change(cluster, "roles add acme User:olga")
    known = tenant.register(":.acme:acme.a-value", number)
    wait_until(lambda: admin.request("GET", f"/schemas/ids/{known}", subject="acme.a-value")[1].get("schema") == '"int"', 20,
               "a reader of all topics gets the tenant's schema")

    change(cluster, "roles remove acme User:olga")
    status, error = admin.request("GET", f"/schemas/ids/{known}", subject="acme.a-value")
    assert status == 404, error


@pytest.mark.http
def test_the_subject_of_a_stranger_causes_no_error(cluster):
    admin = Registry(cluster)
    change(cluster, "acls add --allow-principal Group:bank --operation write --topic bank",
           "acls add --allow-principal User:olga --operation write --topic :.stranger: --resource-pattern-type prefixed")
    admin.await_leader()
    known = admin.register("bank.Name", {"schema": '"string"'})
    bearer(cluster, []).register(":.stranger:bank-value", {"schema": '"double"'})
    status, found = admin.request("GET", f"/schemas/ids/{known}", subject="bank-value")
    assert status == 200 and found["schema"] != '"double"', found


def test_a_developer_works_within_its_prefix(cluster):
    change(cluster, "roles add shop User:developer --preset developer --prefix shop.")
    developer = shell(cluster, "developer")
    settings = cluster.settings("developer", password=PASSWORD)
    developer.run("topics create --topic shop.carts --partitions 1")
    change(cluster)
    developer.run("configs set --topic shop.carts retention.ms=30d")
    producer = Producer(settings | {"transactional.id": "shop.checkout"})
    producer.init_transactions(60)
    producer.begin_transaction()
    assert deliver(producer, "shop.carts", [b"cart"]) == [None]
    producer.commit_transaction(60)
    assert consume(settings | {"group.id": "shop.billing"}, "shop.carts", 1) == [b"cart"]
    api = Client(cluster, "developer", password=PASSWORD)
    api("POST", "group/offsets", {"offsets": [{"topic": "shop.carts", "partition": 0, "offset": 1}]}, id="shop.billing")
    assert api.list("topics", "name") == ["shop.carts"]
    assert [api.request("POST", "topics", {"name": "shopping"})[0], api.request("GET", "roles")[0]] == [403, 403]
    developer.run("topics delete --topic shop.carts")


@pytest.mark.http
def test_an_operator_administers_but_is_no_broker(cluster):
    Client(cluster)("PATCH", "roles", {"preset": "operator", "add": ["User:operator"]}, name="operators")
    change(cluster)
    api = Client(cluster, "operator", password=PASSWORD)
    api("POST", "topics", {"name": "operated"})
    api("PATCH", "quotas", {"user": "erin", "values": {"producer_byte_rate": 1000}})
    api("POST", "elections", {"all": True})
    api("PUT", "users", {"password": PASSWORD}, name="erin")
    api("PATCH", "roles", {"add": ["User:erin"]}, name="helpers")
    api("DELETE", "users", name="erin")
    change(cluster)
    assert [(one["has_password"], one["roles"]) for one in api.list("accounts") if one["name"] == "erin"] == [(False, ["helpers"])]
    assert not api.get("acls/explain", principal="User:operator", operation="CLUSTER_ACTION", resource_type="CLUSTER")["allowed"]


@pytest.mark.http
def test_a_preset_does_not_close_an_open_cluster(apus, request):
    with managed_cluster(apus, request, ["allow.everyone.if.no.acl.found=true"]) as cluster:
        status, error = Client(cluster).request("PATCH", "roles", {"preset": "viewer"}, name="viewers")
        assert "lock out" in shell(cluster).error("roles add viewers User:viewer --preset viewer")
        assert "lock out" in shell(cluster).error("apply -", input="{kind: Role, name: viewers, members: [], preset: viewer}")
        change(cluster, "roles add plain User:viewer")
        assert shell(cluster).json("roles list") == [{"name": "plain", "members": ["User:viewer"], "acls": []}]
    assert (status, "lock out" in error["message"]) == (409, True)


def test_a_restored_cluster_keeps_the_members_that_a_role_denies(apus, tmp_path):
    configs = [AUTHORIZER, "super.users=User:ANONYMOUS", "apus.cloud.backup.interval.ms=100"]
    with new_node(apus, tmp_path, None, *configs).start() as old:
        admin = Shell(apus, "-b", old.address)
        admin.run("acls add --allow-principal User:* --deny-principal Role:blocked --topic salaries")
        admin.run("roles add blocked Group:/a/interns User:eve")
        new_topic(old, CLOUD)
        # Only a backup can name a local topic, and one that does also has the role.
        marker = new_topic(old, {})
        wait_until(lambda: list(old.store.glob("backups/metadata/*"))
                   and marker in old.cloud("restore", "--brokers", "0", "--dry-run")["localTopics"], 20, "a backup has the role")
    with StoreNode(apus, tmp_path / "new", old.store, *configs) as new:
        new.cloud("restore", "--brokers", "0")
        admin = Shell(apus, "-b", new.start().address)
        assert [role["members"] for role in admin.json("roles list")] == [["Group:/a/interns", "User:eve"]]
        assert admin.json("acls explain User:eve read topic:salaries")["allowed"] is False


def test_the_right_to_change_configs_does_not_change_roles(cluster):
    change(cluster, "acls add --allow-principal User:tuner --operation alter-configs --cluster")
    assert "changing role 'tuned'" in shell(cluster, "tuner").error("roles add tuned User:tuner")


@pytest.mark.http
def test_mistakes_are_refused_and_change_nothing(cluster):
    api = Client(cluster)
    for body, field in [
        ({}, "body"), ({"add": ["bob"]}, "add[0]"), ({"add": ["Role:other"]}, "add[0]"), ({"add": ["User:*"]}, "add[0]"),
        ({"preset": "owner"}, "preset"), ({"preset": "viewer", "prefix": "a"}, "prefix"),
        ({"add": ["User:a"], "prefix": "a"}, "prefix"), ({"add": ["User:a"], "preset": "developer"}, "prefix"),
        *(({"preset": "developer", "prefix": prefix}, "prefix") for prefix in ["", "a*", "_", "__c"]),
    ]:
        status, error = api.request("PATCH", "roles", body, name="wrong")
        assert (status, error["field"]) == (400, field), body
    for options, words in [("", "is required"), ("bob", "User:NAME"), ("User:a --preset developer", "needs a prefix"),
                           ("User:a --prefix a", "requires --preset"), ("User:a --preset owner", "viewer")]:
        assert words in shell(cluster).error(f"roles add wrong {options}", code=None)
    change(cluster)
    assert api.request("DELETE", "roles", name="wrong")[0] == 404

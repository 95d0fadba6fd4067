// All pages, in the order of the navigation.

import { words } from "../core/format.js";
import { may } from "../core/rights.js";
import { accessPage } from "./access/page.js";
import { alertsPage } from "./alerts/page.js";
import { brokerPage } from "./brokers/broker.js";
import { brokersPage } from "./brokers/list.js";
import { clientsPage } from "./clients.js";
import { connectorPage, connectorsPage } from "./connectors/pages.js";
import { lossesPage } from "./elections.js";
import { findingsPage } from "./findings.js";
import { groupPage } from "./groups/group.js";
import { groupsPage } from "./groups/list.js";
import { mirrorsPage } from "./mirrors/list.js";
import { mirrorPage } from "./mirrors/mirror.js";
import { overviewPage } from "./overview.js";
import { quorumPage } from "./quorum.js";
import { referencePage } from "./reference.js";
import { reportsPage } from "./reports/list.js";
import { reportPage } from "./reports/report.js";
import { subjectsPage } from "./schemas/list.js";
import { subjectPage } from "./schemas/subject.js";
import { tablePage, tablesPage } from "./tables.js";
import { throughputPage } from "./throughput.js";
import { topicsPage } from "./topics/list.js";
import { topicPage } from "./topics/topic.js";
import { transactionPage, transactionsPage } from "./transactions.js";
import { usagePage } from "./usage.js";

/** A title and an icon are named after the path by default. @param {string} name @param {SectionPage[]} pages */
const section = (name, pages) =>
  pages.map((page) => ({ section: name, title: words(page.path), icon: /** @type {Icon} */ (page.path), ...page }));

/** @type {Destination[]} */
export const destinations = [
  ...section("", [{ path: "", title: "Overview", icon: "overview", key: "o", render: overviewPage }]),
  ...section("Data", [
    { path: "topics", key: "t", render: topicsPage, detail: { path: "topic", render: topicPage } },
    { path: "groups", key: "g", render: groupsPage, detail: { path: "group", render: groupPage } },
    { path: "schemas", key: "s", render: subjectsPage, detail: { path: "subject", render: subjectPage } },
    { path: "tables", key: "e", render: tablesPage, detail: { path: "table", render: tablePage } },
    {
      path: "transactions",
      key: "x",
      render: transactionsPage,
      detail: { path: "transaction", render: transactionPage },
    },
    { path: "connectors", key: "n", render: connectorsPage, detail: { path: "connector", render: connectorPage } },
    {
      path: "mirrors",
      icon: "copy",
      key: "m",
      isOfCluster: true,
      render: mirrorsPage,
      detail: { path: "mirror", render: mirrorPage },
    },
  ]),
  ...section("Cluster", [
    { path: "brokers", key: "b", render: brokersPage, detail: { path: "broker", render: brokerPage } },
    { path: "quorum", key: "q", isOfCluster: true, render: quorumPage },
    { path: "clients", key: "c", isOfCluster: true, render: clientsPage },
    { path: "access", key: "a", render: accessPage },
  ]),
  ...section("Operations", [
    {
      path: "findings",
      key: "f",
      isOfCluster: true,
      render: findingsPage,
      detail: { path: "losses", render: lossesPage },
    },
    { path: "alerts", key: "l", render: alertsPage },
    {
      path: "reports",
      key: "r",
      isOfCluster: true,
      render: reportsPage,
      detail: { path: "report", render: reportPage },
    },
    { path: "throughput", key: "p", isOfCluster: true, render: throughputPage },
    { path: "usage", key: "u", render: usagePage },
  ]),
  ...section("Develop", [{ path: "api", title: "API reference", icon: "code", key: "i", render: referencePage }]),
];

/** The pages that have something to show to this user. */
export const openDestinations = () => destinations.filter((one) => !one.isOfCluster || may.onCluster("DESCRIBE"));

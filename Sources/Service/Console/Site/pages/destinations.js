// All pages, in the order of the navigation.

import { may } from "../core/rights.js";
import { accessPage } from "./access/page.js";
import { alertsPage } from "./alerts/page.js";
import { brokerPage } from "./brokers/broker.js";
import { brokersPage } from "./brokers/list.js";
import { clientsPage } from "./clients.js";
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
import { throughputPage } from "./throughput.js";
import { topicsPage } from "./topics/list.js";
import { topicPage } from "./topics/topic.js";
import { transactionPage, transactionsPage } from "./transactions.js";
import { usagePage } from "./usage.js";

/** @type {Destination[]} */
export const destinations = [
  { section: "", path: "", title: "Overview", icon: "overview", key: "o", render: overviewPage },
  {
    section: "Data",
    path: "topics",
    title: "Topics",
    icon: "topics",
    key: "t",
    render: topicsPage,
    detail: { path: "topic", render: topicPage },
  },
  {
    section: "Data",
    path: "groups",
    title: "Groups",
    icon: "groups",
    key: "g",
    render: groupsPage,
    detail: { path: "group", render: groupPage },
  },
  {
    section: "Data",
    path: "schemas",
    title: "Schemas",
    icon: "schemas",
    key: "s",
    render: subjectsPage,
    detail: { path: "subject", render: subjectPage },
  },
  {
    section: "Data",
    path: "transactions",
    title: "Transactions",
    icon: "transactions",
    key: "x",
    render: transactionsPage,
    detail: { path: "transaction", render: transactionPage },
  },
  {
    section: "Data",
    path: "mirrors",
    title: "Mirrors",
    icon: "copy",
    key: "m",
    isOfCluster: true,
    render: mirrorsPage,
    detail: { path: "mirror", render: mirrorPage },
  },
  {
    section: "Cluster",
    path: "brokers",
    title: "Brokers",
    icon: "brokers",
    key: "b",
    render: brokersPage,
    detail: { path: "broker", render: brokerPage },
  },
  {
    section: "Cluster",
    path: "quorum",
    title: "Quorum",
    icon: "quorum",
    key: "q",
    isOfCluster: true,
    render: quorumPage,
  },
  {
    section: "Cluster",
    path: "clients",
    title: "Clients",
    icon: "clients",
    key: "c",
    isOfCluster: true,
    render: clientsPage,
  },
  { section: "Cluster", path: "access", title: "Access", icon: "access", key: "a", render: accessPage },
  {
    section: "Operations",
    path: "findings",
    title: "Findings",
    icon: "findings",
    key: "f",
    isOfCluster: true,
    render: findingsPage,
    detail: { path: "losses", render: lossesPage },
  },
  { section: "Operations", path: "alerts", title: "Alerts", icon: "alerts", key: "l", render: alertsPage },
  {
    section: "Operations",
    path: "reports",
    title: "Reports",
    icon: "reports",
    key: "r",
    isOfCluster: true,
    render: reportsPage,
    detail: { path: "report", render: reportPage },
  },
  {
    section: "Operations",
    path: "throughput",
    title: "Throughput",
    icon: "throughput",
    key: "p",
    isOfCluster: true,
    render: throughputPage,
  },
  { section: "Operations", path: "usage", title: "Usage", icon: "usage", key: "u", render: usagePage },
  { section: "Develop", path: "api", title: "API reference", icon: "code", key: "i", render: referencePage },
];

/** The pages that have something to show to this user. */
export const openDestinations = () => destinations.filter((one) => !one.isOfCluster || may.onCluster("DESCRIBE"));

// Written by `scripts/console.py --embed`. Do not edit.

#include "CConsole.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char core_api_js[] = {
#embed "../../Service/API/Console/Site/core/api.js"
};
static const unsigned char core_bytes_js[] = {
#embed "../../Service/API/Console/Site/core/bytes.js"
};
static const unsigned char core_cluster_js[] = {
#embed "../../Service/API/Console/Site/core/cluster.js"
};
static const unsigned char core_curl_js[] = {
#embed "../../Service/API/Console/Site/core/curl.js"
};
static const unsigned char core_dom_js[] = {
#embed "../../Service/API/Console/Site/core/dom.js"
};
static const unsigned char core_format_js[] = {
#embed "../../Service/API/Console/Site/core/format.js"
};
static const unsigned char core_input_js[] = {
#embed "../../Service/API/Console/Site/core/input.js"
};
static const unsigned char core_json_js[] = {
#embed "../../Service/API/Console/Site/core/json.js"
};
static const unsigned char core_rights_js[] = {
#embed "../../Service/API/Console/Site/core/rights.js"
};
static const unsigned char core_router_js[] = {
#embed "../../Service/API/Console/Site/core/router.js"
};
static const unsigned char core_session_js[] = {
#embed "../../Service/API/Console/Site/core/session.js"
};
static const unsigned char core_signon_js[] = {
#embed "../../Service/API/Console/Site/core/signon.js"
};
static const unsigned char core_units_js[] = {
#embed "../../Service/API/Console/Site/core/units.js"
};
static const unsigned char core_wording_js[] = {
#embed "../../Service/API/Console/Site/core/wording.js"
};
static const unsigned char core_zone_js[] = {
#embed "../../Service/API/Console/Site/core/zone.js"
};
static const unsigned char icon_svg[] = {
#embed "../../Service/API/Console/Site/icon.svg"
};
static const unsigned char index_html[] = {
#embed "../../Service/API/Console/Site/index.html"
};
static const unsigned char main_js[] = {
#embed "../../Service/API/Console/Site/main.js"
};
static const unsigned char pages_access_acls_js[] = {
#embed "../../Service/API/Console/Site/pages/access/acls.js"
};
static const unsigned char pages_access_addresses_js[] = {
#embed "../../Service/API/Console/Site/pages/access/addresses.js"
};
static const unsigned char pages_access_explain_js[] = {
#embed "../../Service/API/Console/Site/pages/access/explain.js"
};
static const unsigned char pages_access_page_js[] = {
#embed "../../Service/API/Console/Site/pages/access/page.js"
};
static const unsigned char pages_access_presets_js[] = {
#embed "../../Service/API/Console/Site/pages/access/presets.js"
};
static const unsigned char pages_access_quotas_js[] = {
#embed "../../Service/API/Console/Site/pages/access/quotas.js"
};
static const unsigned char pages_access_roles_js[] = {
#embed "../../Service/API/Console/Site/pages/access/roles.js"
};
static const unsigned char pages_access_tokens_js[] = {
#embed "../../Service/API/Console/Site/pages/access/tokens.js"
};
static const unsigned char pages_access_users_js[] = {
#embed "../../Service/API/Console/Site/pages/access/users.js"
};
static const unsigned char pages_alerts_page_js[] = {
#embed "../../Service/API/Console/Site/pages/alerts/page.js"
};
static const unsigned char pages_alerts_reach_js[] = {
#embed "../../Service/API/Console/Site/pages/alerts/reach.js"
};
static const unsigned char pages_alerts_receivers_js[] = {
#embed "../../Service/API/Console/Site/pages/alerts/receivers.js"
};
static const unsigned char pages_alerts_rules_js[] = {
#embed "../../Service/API/Console/Site/pages/alerts/rules.js"
};
static const unsigned char pages_alerts_silences_js[] = {
#embed "../../Service/API/Console/Site/pages/alerts/silences.js"
};
static const unsigned char pages_brokers_actions_js[] = {
#embed "../../Service/API/Console/Site/pages/brokers/actions.js"
};
static const unsigned char pages_brokers_broker_js[] = {
#embed "../../Service/API/Console/Site/pages/brokers/broker.js"
};
static const unsigned char pages_brokers_list_js[] = {
#embed "../../Service/API/Console/Site/pages/brokers/list.js"
};
static const unsigned char pages_brokers_picture_js[] = {
#embed "../../Service/API/Console/Site/pages/brokers/picture.js"
};
static const unsigned char pages_clients_js[] = {
#embed "../../Service/API/Console/Site/pages/clients.js"
};
static const unsigned char pages_configs_js[] = {
#embed "../../Service/API/Console/Site/pages/configs.js"
};
static const unsigned char pages_connectors_form_js[] = {
#embed "../../Service/API/Console/Site/pages/connectors/form.js"
};
static const unsigned char pages_connectors_pages_js[] = {
#embed "../../Service/API/Console/Site/pages/connectors/pages.js"
};
static const unsigned char pages_destinations_js[] = {
#embed "../../Service/API/Console/Site/pages/destinations.js"
};
static const unsigned char pages_elections_js[] = {
#embed "../../Service/API/Console/Site/pages/elections.js"
};
static const unsigned char pages_findings_js[] = {
#embed "../../Service/API/Console/Site/pages/findings.js"
};
static const unsigned char pages_groups_actions_js[] = {
#embed "../../Service/API/Console/Site/pages/groups/actions.js"
};
static const unsigned char pages_groups_group_js[] = {
#embed "../../Service/API/Console/Site/pages/groups/group.js"
};
static const unsigned char pages_groups_kinds_js[] = {
#embed "../../Service/API/Console/Site/pages/groups/kinds.js"
};
static const unsigned char pages_groups_lag_js[] = {
#embed "../../Service/API/Console/Site/pages/groups/lag.js"
};
static const unsigned char pages_groups_letters_js[] = {
#embed "../../Service/API/Console/Site/pages/groups/letters.js"
};
static const unsigned char pages_groups_list_js[] = {
#embed "../../Service/API/Console/Site/pages/groups/list.js"
};
static const unsigned char pages_groups_progress_js[] = {
#embed "../../Service/API/Console/Site/pages/groups/progress.js"
};
static const unsigned char pages_mirrors_actions_js[] = {
#embed "../../Service/API/Console/Site/pages/mirrors/actions.js"
};
static const unsigned char pages_mirrors_figures_js[] = {
#embed "../../Service/API/Console/Site/pages/mirrors/figures.js"
};
static const unsigned char pages_mirrors_list_js[] = {
#embed "../../Service/API/Console/Site/pages/mirrors/list.js"
};
static const unsigned char pages_mirrors_mirror_js[] = {
#embed "../../Service/API/Console/Site/pages/mirrors/mirror.js"
};
static const unsigned char pages_overview_js[] = {
#embed "../../Service/API/Console/Site/pages/overview.js"
};
static const unsigned char pages_quorum_js[] = {
#embed "../../Service/API/Console/Site/pages/quorum.js"
};
static const unsigned char pages_records_browser_js[] = {
#embed "../../Service/API/Console/Site/pages/records/browser.js"
};
static const unsigned char pages_records_export_js[] = {
#embed "../../Service/API/Console/Site/pages/records/export.js"
};
static const unsigned char pages_records_produce_js[] = {
#embed "../../Service/API/Console/Site/pages/records/produce.js"
};
static const unsigned char pages_records_reader_js[] = {
#embed "../../Service/API/Console/Site/pages/records/reader.js"
};
static const unsigned char pages_records_record_js[] = {
#embed "../../Service/API/Console/Site/pages/records/record.js"
};
static const unsigned char pages_records_search_js[] = {
#embed "../../Service/API/Console/Site/pages/records/search.js"
};
static const unsigned char pages_reference_js[] = {
#embed "../../Service/API/Console/Site/pages/reference.js"
};
static const unsigned char pages_reports_list_js[] = {
#embed "../../Service/API/Console/Site/pages/reports/list.js"
};
static const unsigned char pages_reports_report_js[] = {
#embed "../../Service/API/Console/Site/pages/reports/report.js"
};
static const unsigned char pages_schemas_actions_js[] = {
#embed "../../Service/API/Console/Site/pages/schemas/actions.js"
};
static const unsigned char pages_schemas_list_js[] = {
#embed "../../Service/API/Console/Site/pages/schemas/list.js"
};
static const unsigned char pages_schemas_outline_js[] = {
#embed "../../Service/API/Console/Site/pages/schemas/outline.js"
};
static const unsigned char pages_schemas_subject_js[] = {
#embed "../../Service/API/Console/Site/pages/schemas/subject.js"
};
static const unsigned char pages_schemas_text_js[] = {
#embed "../../Service/API/Console/Site/pages/schemas/text.js"
};
static const unsigned char pages_tables_js[] = {
#embed "../../Service/API/Console/Site/pages/tables.js"
};
static const unsigned char pages_throughput_js[] = {
#embed "../../Service/API/Console/Site/pages/throughput.js"
};
static const unsigned char pages_topics_actions_js[] = {
#embed "../../Service/API/Console/Site/pages/topics/actions.js"
};
static const unsigned char pages_topics_list_js[] = {
#embed "../../Service/API/Console/Site/pages/topics/list.js"
};
static const unsigned char pages_topics_losses_js[] = {
#embed "../../Service/API/Console/Site/pages/topics/losses.js"
};
static const unsigned char pages_topics_partitions_js[] = {
#embed "../../Service/API/Console/Site/pages/topics/partitions.js"
};
static const unsigned char pages_topics_topic_js[] = {
#embed "../../Service/API/Console/Site/pages/topics/topic.js"
};
static const unsigned char pages_traffic_js[] = {
#embed "../../Service/API/Console/Site/pages/traffic.js"
};
static const unsigned char pages_transactions_js[] = {
#embed "../../Service/API/Console/Site/pages/transactions.js"
};
static const unsigned char pages_usage_js[] = {
#embed "../../Service/API/Console/Site/pages/usage.js"
};
static const unsigned char shell_frame_js[] = {
#embed "../../Service/API/Console/Site/shell/frame.js"
};
static const unsigned char shell_keys_js[] = {
#embed "../../Service/API/Console/Site/shell/keys.js"
};
static const unsigned char shell_login_js[] = {
#embed "../../Service/API/Console/Site/shell/login.js"
};
static const unsigned char shell_others_js[] = {
#embed "../../Service/API/Console/Site/shell/others.js"
};
static const unsigned char shell_palette_js[] = {
#embed "../../Service/API/Console/Site/shell/palette.js"
};
static const unsigned char shell_theme_js[] = {
#embed "../../Service/API/Console/Site/shell/theme.js"
};
static const unsigned char styles_content_css[] = {
#embed "../../Service/API/Console/Site/styles/content.css"
};
static const unsigned char styles_controls_css[] = {
#embed "../../Service/API/Console/Site/styles/controls.css"
};
static const unsigned char styles_shell_css[] = {
#embed "../../Service/API/Console/Site/styles/shell.css"
};
static const unsigned char styles_tokens_css[] = {
#embed "../../Service/API/Console/Site/styles/tokens.css"
};
static const unsigned char ui_change_js[] = {
#embed "../../Service/API/Console/Site/ui/change.js"
};
static const unsigned char ui_chart_js[] = {
#embed "../../Service/API/Console/Site/ui/chart.js"
};
static const unsigned char ui_code_js[] = {
#embed "../../Service/API/Console/Site/ui/code.js"
};
static const unsigned char ui_dialog_js[] = {
#embed "../../Service/API/Console/Site/ui/dialog.js"
};
static const unsigned char ui_form_js[] = {
#embed "../../Service/API/Console/Site/ui/form.js"
};
static const unsigned char ui_icons_js[] = {
#embed "../../Service/API/Console/Site/ui/icons.js"
};
static const unsigned char ui_live_js[] = {
#embed "../../Service/API/Console/Site/ui/live.js"
};
static const unsigned char ui_states_js[] = {
#embed "../../Service/API/Console/Site/ui/states.js"
};
static const unsigned char ui_table_js[] = {
#embed "../../Service/API/Console/Site/ui/table.js"
};
static const unsigned char ui_widgets_js[] = {
#embed "../../Service/API/Console/Site/ui/widgets.js"
};

static const apus_console_file files[] = {
    {"core/api.js", core_api_js, sizeof core_api_js},
    {"core/bytes.js", core_bytes_js, sizeof core_bytes_js},
    {"core/cluster.js", core_cluster_js, sizeof core_cluster_js},
    {"core/curl.js", core_curl_js, sizeof core_curl_js},
    {"core/dom.js", core_dom_js, sizeof core_dom_js},
    {"core/format.js", core_format_js, sizeof core_format_js},
    {"core/input.js", core_input_js, sizeof core_input_js},
    {"core/json.js", core_json_js, sizeof core_json_js},
    {"core/rights.js", core_rights_js, sizeof core_rights_js},
    {"core/router.js", core_router_js, sizeof core_router_js},
    {"core/session.js", core_session_js, sizeof core_session_js},
    {"core/signon.js", core_signon_js, sizeof core_signon_js},
    {"core/units.js", core_units_js, sizeof core_units_js},
    {"core/wording.js", core_wording_js, sizeof core_wording_js},
    {"core/zone.js", core_zone_js, sizeof core_zone_js},
    {"icon.svg", icon_svg, sizeof icon_svg},
    {"index.html", index_html, sizeof index_html},
    {"main.js", main_js, sizeof main_js},
    {"pages/access/acls.js", pages_access_acls_js, sizeof pages_access_acls_js},
    {"pages/access/addresses.js", pages_access_addresses_js, sizeof pages_access_addresses_js},
    {"pages/access/explain.js", pages_access_explain_js, sizeof pages_access_explain_js},
    {"pages/access/page.js", pages_access_page_js, sizeof pages_access_page_js},
    {"pages/access/presets.js", pages_access_presets_js, sizeof pages_access_presets_js},
    {"pages/access/quotas.js", pages_access_quotas_js, sizeof pages_access_quotas_js},
    {"pages/access/roles.js", pages_access_roles_js, sizeof pages_access_roles_js},
    {"pages/access/tokens.js", pages_access_tokens_js, sizeof pages_access_tokens_js},
    {"pages/access/users.js", pages_access_users_js, sizeof pages_access_users_js},
    {"pages/alerts/page.js", pages_alerts_page_js, sizeof pages_alerts_page_js},
    {"pages/alerts/reach.js", pages_alerts_reach_js, sizeof pages_alerts_reach_js},
    {"pages/alerts/receivers.js", pages_alerts_receivers_js, sizeof pages_alerts_receivers_js},
    {"pages/alerts/rules.js", pages_alerts_rules_js, sizeof pages_alerts_rules_js},
    {"pages/alerts/silences.js", pages_alerts_silences_js, sizeof pages_alerts_silences_js},
    {"pages/brokers/actions.js", pages_brokers_actions_js, sizeof pages_brokers_actions_js},
    {"pages/brokers/broker.js", pages_brokers_broker_js, sizeof pages_brokers_broker_js},
    {"pages/brokers/list.js", pages_brokers_list_js, sizeof pages_brokers_list_js},
    {"pages/brokers/picture.js", pages_brokers_picture_js, sizeof pages_brokers_picture_js},
    {"pages/clients.js", pages_clients_js, sizeof pages_clients_js},
    {"pages/configs.js", pages_configs_js, sizeof pages_configs_js},
    {"pages/connectors/form.js", pages_connectors_form_js, sizeof pages_connectors_form_js},
    {"pages/connectors/pages.js", pages_connectors_pages_js, sizeof pages_connectors_pages_js},
    {"pages/destinations.js", pages_destinations_js, sizeof pages_destinations_js},
    {"pages/elections.js", pages_elections_js, sizeof pages_elections_js},
    {"pages/findings.js", pages_findings_js, sizeof pages_findings_js},
    {"pages/groups/actions.js", pages_groups_actions_js, sizeof pages_groups_actions_js},
    {"pages/groups/group.js", pages_groups_group_js, sizeof pages_groups_group_js},
    {"pages/groups/kinds.js", pages_groups_kinds_js, sizeof pages_groups_kinds_js},
    {"pages/groups/lag.js", pages_groups_lag_js, sizeof pages_groups_lag_js},
    {"pages/groups/letters.js", pages_groups_letters_js, sizeof pages_groups_letters_js},
    {"pages/groups/list.js", pages_groups_list_js, sizeof pages_groups_list_js},
    {"pages/groups/progress.js", pages_groups_progress_js, sizeof pages_groups_progress_js},
    {"pages/mirrors/actions.js", pages_mirrors_actions_js, sizeof pages_mirrors_actions_js},
    {"pages/mirrors/figures.js", pages_mirrors_figures_js, sizeof pages_mirrors_figures_js},
    {"pages/mirrors/list.js", pages_mirrors_list_js, sizeof pages_mirrors_list_js},
    {"pages/mirrors/mirror.js", pages_mirrors_mirror_js, sizeof pages_mirrors_mirror_js},
    {"pages/overview.js", pages_overview_js, sizeof pages_overview_js},
    {"pages/quorum.js", pages_quorum_js, sizeof pages_quorum_js},
    {"pages/records/browser.js", pages_records_browser_js, sizeof pages_records_browser_js},
    {"pages/records/export.js", pages_records_export_js, sizeof pages_records_export_js},
    {"pages/records/produce.js", pages_records_produce_js, sizeof pages_records_produce_js},
    {"pages/records/reader.js", pages_records_reader_js, sizeof pages_records_reader_js},
    {"pages/records/record.js", pages_records_record_js, sizeof pages_records_record_js},
    {"pages/records/search.js", pages_records_search_js, sizeof pages_records_search_js},
    {"pages/reference.js", pages_reference_js, sizeof pages_reference_js},
    {"pages/reports/list.js", pages_reports_list_js, sizeof pages_reports_list_js},
    {"pages/reports/report.js", pages_reports_report_js, sizeof pages_reports_report_js},
    {"pages/schemas/actions.js", pages_schemas_actions_js, sizeof pages_schemas_actions_js},
    {"pages/schemas/list.js", pages_schemas_list_js, sizeof pages_schemas_list_js},
    {"pages/schemas/outline.js", pages_schemas_outline_js, sizeof pages_schemas_outline_js},
    {"pages/schemas/subject.js", pages_schemas_subject_js, sizeof pages_schemas_subject_js},
    {"pages/schemas/text.js", pages_schemas_text_js, sizeof pages_schemas_text_js},
    {"pages/tables.js", pages_tables_js, sizeof pages_tables_js},
    {"pages/throughput.js", pages_throughput_js, sizeof pages_throughput_js},
    {"pages/topics/actions.js", pages_topics_actions_js, sizeof pages_topics_actions_js},
    {"pages/topics/list.js", pages_topics_list_js, sizeof pages_topics_list_js},
    {"pages/topics/losses.js", pages_topics_losses_js, sizeof pages_topics_losses_js},
    {"pages/topics/partitions.js", pages_topics_partitions_js, sizeof pages_topics_partitions_js},
    {"pages/topics/topic.js", pages_topics_topic_js, sizeof pages_topics_topic_js},
    {"pages/traffic.js", pages_traffic_js, sizeof pages_traffic_js},
    {"pages/transactions.js", pages_transactions_js, sizeof pages_transactions_js},
    {"pages/usage.js", pages_usage_js, sizeof pages_usage_js},
    {"shell/frame.js", shell_frame_js, sizeof shell_frame_js},
    {"shell/keys.js", shell_keys_js, sizeof shell_keys_js},
    {"shell/login.js", shell_login_js, sizeof shell_login_js},
    {"shell/others.js", shell_others_js, sizeof shell_others_js},
    {"shell/palette.js", shell_palette_js, sizeof shell_palette_js},
    {"shell/theme.js", shell_theme_js, sizeof shell_theme_js},
    {"styles/content.css", styles_content_css, sizeof styles_content_css},
    {"styles/controls.css", styles_controls_css, sizeof styles_controls_css},
    {"styles/shell.css", styles_shell_css, sizeof styles_shell_css},
    {"styles/tokens.css", styles_tokens_css, sizeof styles_tokens_css},
    {"ui/change.js", ui_change_js, sizeof ui_change_js},
    {"ui/chart.js", ui_chart_js, sizeof ui_chart_js},
    {"ui/code.js", ui_code_js, sizeof ui_code_js},
    {"ui/dialog.js", ui_dialog_js, sizeof ui_dialog_js},
    {"ui/form.js", ui_form_js, sizeof ui_form_js},
    {"ui/icons.js", ui_icons_js, sizeof ui_icons_js},
    {"ui/live.js", ui_live_js, sizeof ui_live_js},
    {"ui/states.js", ui_states_js, sizeof ui_states_js},
    {"ui/table.js", ui_table_js, sizeof ui_table_js},
    {"ui/widgets.js", ui_widgets_js, sizeof ui_widgets_js},
};

const apus_console_file *apus_console_file_at(size_t index) {
    return index < sizeof files / sizeof *files ? &files[index] : NULL;
}

//! Generates the chart's dashboards for Grafana.

use std::collections::BTreeMap;
use std::io;

use serde::Deserialize;
use serde_json::{Value, json};

const DASHBOARDS: &str = include_str!("dashboards.yaml");

/// Size of a panel, in the units of Grafana. Two panels fill a row.
const WIDTH: usize = 12;
const HEIGHT: usize = 8;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Dashboard {
    name: String,
    title: String,
    /// Labels whose values the viewer can select.
    variables: Vec<String>,
    panels: Vec<Panel>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Panel {
    title: String,
    unit: String,
    /// True for a table of the current labels. Otherwise, the panel shows values over time.
    #[serde(default)]
    table: bool,
    /// Expressions in the language of Prometheus, by their legend.
    queries: BTreeMap<String, String>,
}

/// The dashboards, by name.
pub(super) fn dashboards() -> io::Result<BTreeMap<String, Value>> {
    let dashboards: Vec<Dashboard> = crate::yaml::read(DASHBOARDS)?;
    Ok(dashboards.into_iter().map(|dashboard| (dashboard.name.clone(), render(&dashboard))).collect())
}

fn render(Dashboard { name, title, variables, panels }: &Dashboard) -> Value {
    let source = json!({ "name": "datasource", "type": "datasource", "query": "prometheus" });
    let variables = variables.iter().map(|label| variable(label));
    json!({
        "uid": format!("multigres-{name}"),
        "title": title,
        "tags": ["multigres"],
        "schemaVersion": 39,
        "refresh": "30s",
        "time": { "from": "now-6h", "to": "now" },
        "templating": { "list": std::iter::once(source).chain(variables).collect::<Vec<_>>() },
        "panels": panels.iter().enumerate().map(panel).collect::<Vec<_>>(),
    })
}

/// A list of the values of a label, from which the viewer can select several.
fn variable(label: &str) -> Value {
    json!({
        "name": label,
        "type": "query",
        "datasource": datasource(),
        "query": format!("label_values(multigres_operator_cluster_spec_pending, {label})"),
        "refresh": 2,
        "includeAll": true,
        "multi": true,
        "current": { "text": "All", "value": "$__all" },
    })
}

fn panel((index, Panel { title, unit, table, queries }): (usize, &Panel)) -> Value {
    let target = |(number, (legend, expr)): (usize, (&String, &String))| {
        json!({
            "refId": format!("Q{number}"),
            "expr": expr.replace("SELECTED", r#"namespace=~"$namespace", cluster=~"$cluster""#),
            "legendFormat": legend,
            "format": if *table { "table" } else { "time_series" },
            "instant": table,
        })
    };
    json!({
        "id": index + 1,
        "type": if *table { "table" } else { "timeseries" },
        "title": title,
        "datasource": datasource(),
        "gridPos": { "w": WIDTH, "h": HEIGHT, "x": index % 2 * WIDTH, "y": index / 2 * HEIGHT },
        "fieldConfig": { "defaults": { "unit": unit }, "overrides": [] },
        "targets": queries.iter().enumerate().map(target).collect::<Vec<_>>(),
    })
}

/// The data source that the viewer has selected.
fn datasource() -> Value {
    json!({ "type": "prometheus", "uid": "${datasource}" })
}

using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;

namespace Pryvd.Metrics;

/// <summary>Serializes metrics as JSON for the OpenTelemetry protocol (OTLP over HTTP, version 1).</summary>
internal static class Otlp
{
    private const int Cumulative = 2;

    /// <summary>Builds the body of an export request.</summary>
    /// <param name="metrics">The metrics, with unique names.</param>
    /// <param name="common">Attributes added to every sample.</param>
    /// <param name="since">Start time of the counters.</param>
    /// <param name="now">Timestamp of the samples.</param>
    public static HttpContent Serialize(
        IEnumerable<MetricFamily> metrics,
        IReadOnlyList<(string Name, string Value)> common,
        DateTimeOffset since,
        DateTimeOffset now
    )
    {
        var request = new JsonObject
        {
            ["resourceMetrics"] = new JsonArray(
                new JsonObject
                {
                    ["resource"] = new JsonObject { ["attributes"] = Attributes([("service.name", "pryvd")]) },
                    ["scopeMetrics"] = new JsonArray(
                        new JsonObject
                        {
                            ["scope"] = new JsonObject { ["name"] = "pryvd" },
                            ["metrics"] = new JsonArray([
                                .. metrics.Select(family => ToJson(family, common, Nanoseconds(since), Nanoseconds(now))),
                            ]),
                        }
                    ),
                }
            ),
        };
        return new ByteArrayContent(Encoding.UTF8.GetBytes(request.ToJsonString()))
        {
            Headers = { ContentType = new MediaTypeHeaderValue("application/json") },
        };
    }

    private static JsonNode ToJson(
        MetricFamily family,
        IReadOnlyList<(string Name, string Value)> common,
        string since,
        string now
    )
    {
        // Skip infinite and NaN values, because JSON cannot represent them.
        var points = new JsonArray([
            .. family
                .Samples.Where(sample => double.IsFinite(sample.Value))
                .Select(sample =>
                    (JsonNode)
                        new JsonObject
                        {
                            ["attributes"] = Attributes([.. common, .. family.Labels.Zip(sample.Labels)]),
                            ["startTimeUnixNano"] = since,
                            ["timeUnixNano"] = now,
                            ["asDouble"] = sample.Value,
                        }
                ),
        ]);
        var metric = new JsonObject { ["name"] = family.Name, ["description"] = family.Help };
        metric[family.IsCumulative ? "sum" : "gauge"] = family.IsCumulative
            ? new JsonObject
            {
                ["aggregationTemporality"] = Cumulative,
                ["isMonotonic"] = true,
                ["dataPoints"] = points,
            }
            : new JsonObject { ["dataPoints"] = points };
        return metric;
    }

    private static JsonArray Attributes(IEnumerable<(string Name, string Value)> labels) =>
        new([
            .. labels
                .Where(label => label.Value.Length > 0)
                .Select(label =>
                    (JsonNode)
                        new JsonObject
                        {
                            ["key"] = label.Name,
                            ["value"] = new JsonObject { ["stringValue"] = label.Value },
                        }
                ),
        ]);

    private static string Nanoseconds(DateTimeOffset at) => $"{at.ToUnixTimeMilliseconds()}000000";
}

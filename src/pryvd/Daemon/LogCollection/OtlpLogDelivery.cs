using System.Net.Mime;
using System.Text;
using System.Text.Json.Nodes;
using Pryv.V1;

namespace Pryvd.LogCollection;

/// <summary>Sends lines to an OpenTelemetry receiver, as JSON over HTTP.</summary>
internal static class OtlpLogDelivery
{
    /// <summary>A redirect could send the logs out of their datacenter.</summary>
    private static readonly HttpClient Http = new(
        new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseCookies = false,
            PooledConnectionLifetime = TimeSpan.FromMinutes(2),
        }
    );

    /// <param name="receiver">The base URL, as in the OpenTelemetry tools: /v1/logs is appended.</param>
    public static async Task SendAsync(Uri receiver, IReadOnlyList<CollectedLine> lines, CancellationToken cancel)
    {
        var body = new JsonObject
        {
            ["resourceLogs"] = new JsonArray([.. lines.GroupBy(line => (line.Node, line.Instance)).Select(ToResource)]),
        };
        using var request = new HttpRequestMessage(HttpMethod.Post, $"{receiver.AbsoluteUri.TrimEnd('/')}/v1/logs");
        request.Content = new StringContent(body.ToJsonString(), Encoding.UTF8, MediaTypeNames.Application.Json);
        using var reply = await Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel);
        reply.EnsureSuccessStatusCode();
    }

    private static JsonNode ToResource(IGrouping<(string Node, string Instance), CollectedLine> lines)
    {
        var (node, instance) = lines.Key;
        var service = instance.Length > 0 ? instance.Split('/')[0] : "pryvd";
        return new JsonObject
        {
            ["resource"] = new JsonObject
            {
                ["attributes"] = Attributes(("service.name", service), ("service.instance.id", instance), ("host.name", node)),
            },
            ["scopeLogs"] = new JsonArray(new JsonObject { ["logRecords"] = new JsonArray([.. lines.Select(ToRecord)]) }),
        };
    }

    private static JsonNode ToRecord(CollectedLine line) =>
        new JsonObject
        {
            ["timeUnixNano"] = $"{line.TimeMs}000000",
            ["body"] = Text(line.Text.ToStringUtf8()),
            ["attributes"] = Attributes(("category", line.Category), ("log.iostream", line.Stream)),
        };

    private static JsonArray Attributes(params (string Key, string Value)[] attributes) =>
        new([
            .. attributes
                .Where(item => item.Value.Length > 0)
                .Select(item => (JsonNode)new JsonObject { ["key"] = item.Key, ["value"] = Text(item.Value) }),
        ]);

    private static JsonObject Text(string value) => new() { ["stringValue"] = value };
}

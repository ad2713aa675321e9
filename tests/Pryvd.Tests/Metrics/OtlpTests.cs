using System.Net;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Pryvd.Metrics;
using Pryvd.Model;
using Pryvd.Sessions;
using Pryvd.Tests.Api;

namespace Pryvd.Tests.Metrics;

/// <summary>V2: metrics are pushed to an OpenTelemetry receiver.</summary>
public sealed class OtlpTests
{
    [Fact]
    public async Task A_receiver_gets_metrics_with_their_labels_and_a_rejection_is_reported()
    {
        var bodies = new List<JsonElement>();
        var answer = HttpStatusCode.OK;
        await using var receiver = WebApplication.CreateSlimBuilder().Build();
        receiver.Urls.Add("http://127.0.0.1:0");
        receiver.MapPost("/otel/v1/metrics", async (HttpRequest request) =>
        {
            var body = (await JsonDocument.ParseAsync(request.Body)).RootElement;
            lock (bodies)
            {
                bodies.Add(body);
            }

            return Results.StatusCode((int)answer);
        });
        await receiver.StartAsync();
        var address = new Uri(
            receiver.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.Single() + "/otel/"
        );
        await using var node = await TestNode.InitAsync();
        var metrics = new NodeMetrics(node.Host, node.Counts, node.Statsd);
        var clock = new ShiftedClock();
        var problems = new LastingProblems(clock);

        await using (OtlpExporter.Start(metrics, address, node.Log.Log, TimeProvider.System, () => problems))
        {
            await Within.UntilAsync(() => Count(bodies) == 1);
        }

        var figures = bodies[0]
            .GetProperty("resourceMetrics")[0]
            .GetProperty("scopeMetrics")[0]
            .GetProperty("metrics")
            .EnumerateArray()
            .ToDictionary(metric => metric.GetProperty("name").GetString()!);
        var ready = figures["pryvd_nodes"]
            .GetProperty("gauge")
            .GetProperty("dataPoints")
            .EnumerateArray()
            .Single(point => point.GetProperty("asDouble").GetDouble() == 1);
        Assert.Equal(
            "node=n1 datacenter=dc1 state=ready",
            string.Join(
                ' ',
                ready
                    .GetProperty("attributes")
                    .EnumerateArray()
                    .Select(label => $"{label.GetProperty("key")}={label.GetProperty("value").GetProperty("stringValue")}")
            )
        );
        Assert.True(figures["process_cpu_seconds_total"].GetProperty("sum").GetProperty("isMonotonic").GetBoolean());

        answer = HttpStatusCode.TooManyRequests;
        await using (OtlpExporter.Start(metrics, address, node.Log.Log, TimeProvider.System, () => problems))
        {
            await Within.UntilAsync(() => node.Log.Lines.Any(line => line.Contains("returned 429", StringComparison.Ordinal)));
        }

        clock.Passed += TimeSpan.FromMinutes(1);
        var warning = Assert.Single(problems.Warnings);
        Assert.Equal(NodeWarningKind.MetricsExportFailed, warning.Kind);
        Assert.Contains("429", warning.Detail, StringComparison.Ordinal);
    }

    private static int Count(List<JsonElement> bodies)
    {
        lock (bodies)
        {
            return bodies.Count;
        }
    }
}

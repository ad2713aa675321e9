using Grpc.Core;
using Pryv.V1;

namespace Pryvd.Tests.Cli;

public sealed class NamespacePortTests
{
    [Theory]
    [InlineData("default", "", true)]
    [InlineData("staging", "", false)]
    [InlineData("staging", "x-pryvd: { ports: { redis: { public: true } } }", true)]
    public async Task A_port_without_a_number_is_public_in_a_namespace_only_on_request(string space, string keys, bool isPublic)
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<GetComponentRequest>(_ => throw FakeDaemon.Rejection(StatusCode.NotFound, ""));
        var run = new CliRun(daemon).WithInput($"name: shop\n{keys}\nservices: {{ redis: {{ image: redis, ports: ['6379'] }} }}");

        await run.ExecuteAsync(["component", "plan", "-", "--namespace", space]);

        var yaml = daemon.RequestsOf<PlanComponentsRequest>()[0].Files[0].Yaml;
        Assert.Equal(isPublic, yaml.Contains("public: true", StringComparison.Ordinal));
    }
}

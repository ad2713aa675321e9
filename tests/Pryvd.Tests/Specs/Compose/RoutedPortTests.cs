using Pryvd.Specs.Compose;

namespace Pryvd.Tests.Specs.Compose;

/// <summary>A published port must not bypass the proxy that serves its route.</summary>
public sealed class RoutedPortTests
{
    private static readonly ComposeEnvironment Cluster = new(_ => null, _ => null, _ => null)
    {
        IsApplied = true,
        HasProxy = true,
    };

    [Theory]
    [InlineData("'8000:80'", "web", false)]
    [InlineData("'80'", "web", false)]
    [InlineData("'8000:80'", "{ port: web, private: true }", true)]
    [InlineData("{ published: 8000, target: 80, x-pryvd: { public: true } }", "web", true)]
    public void The_port_of_a_served_route_is_closed_unless_the_file_opens_it(string port, string route, bool isPublic) =>
        Assert.Equal(isPublic, IsPublic(Import(Cluster, port, route)));

    [Fact]
    public void An_open_port_closes_only_when_a_person_agrees_and_then_stays_closed()
    {
        var open = Import(Cluster with { HasProxy = false });
        var deployed = Cluster with { Versions = [SuppliedValueTests.SpecOf(open)] };

        var (unattended, agreed) = (Import(deployed), Import(deployed with { MayClosePorts = true }));
        var later = Import(Cluster with { Versions = [SuppliedValueTests.SpecOf(agreed)] });

        Assert.Equal([true, true, false, false], new[] { open, unattended, agreed, later }.Select(IsPublic));
        Assert.Contains("--close-ports", Assert.Single(unattended.Notes).Advice, StringComparison.Ordinal);
        Assert.Contains("public: true", Assert.Single(agreed.Notes).Advice, StringComparison.Ordinal);
        Assert.Empty(later.Notes);
        Assert.StartsWith("port 8000 of 'web' is open", unattended.Notes[0].Advice, StringComparison.Ordinal);
        Assert.StartsWith("port 8000 of 'web' will be closed", agreed.Notes[0].Advice, StringComparison.Ordinal);
    }

    /// <summary>Only the cluster knows whether the private network is on, so only its notes may give that advice.</summary>
    [Fact]
    public void An_import_does_not_recommend_to_enable_the_network()
    {
        const string yaml = "services: { web: { image: web, networks: [proxy] } }\nnetworks: { proxy: { external: true } }";

        var notes = ComposeProject.Import("compose.yaml", yaml, Cluster).Notes;

        Assert.DoesNotContain("network enable", Assert.Single(notes).Advice, StringComparison.Ordinal);
    }

    private static bool IsPublic(ImportedProject project) => Assert.Single(SuppliedValueTests.SpecOf(project).Ports).IsPublic;

    private static ImportedProject Import(ComposeEnvironment environment, string port = "'8000:80'", string route = "web") =>
        ComposeProject.Import(
            "compose.yaml",
            $"x-pryvd: {{ routes: {{ shop.example: {route} }} }}\nservices: {{ web: {{ image: web, ports: [{port}] }} }}",
            environment
        );
}

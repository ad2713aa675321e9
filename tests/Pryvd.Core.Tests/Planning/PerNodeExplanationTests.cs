namespace Pryvd.Tests.Planning;

public sealed class PerNodeExplanationTests
{
    [Fact]
    public void An_instance_for_each_node_that_waits_for_a_port_names_its_holder()
    {
        var script = new PlanScript();
        foreach (
            var line in (string[])["node n1", "component door ports=http:80", "settle", "component proxy each ports=http:80"]
        )
        {
            Assert.NotEmpty(script.Run(line));
        }

        var explanation = script.Run("explain proxy/0").ToList();

        Assert.Contains(explanation, line => line.EndsWith("port 80 is taken by door", StringComparison.Ordinal));
        Assert.Contains("a person is needed", explanation);
    }
}

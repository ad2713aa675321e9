using Pryv.V1;

namespace EndToEnd.Harness;

/// <summary>Checks the writers' counters on a node after a test.</summary>
public static class WriterChecks
{
    /// <summary>
    /// Asserts that each counter's value and version equal its number of acknowledged writes, so that none was lost or applied
    /// twice.
    /// </summary>
    public static async Task VerifyOnAsync(this Writers writers, Node node)
    {
        Assert.Empty(writers.UnexpectedErrors);
        var vars = await AllAsync(node);
        for (var client = 0; client < writers.Counts.Count; client++)
        {
            var count = writers.Counts[client];
            var var = vars.GetValueOrDefault(Writers.KeyOf(client));
            Assert.True(
                (var?.Json ?? "0", var?.Version ?? 0) == ($"{count}", count),
                $"on {node.Name}, client {client} had {count} writes acknowledged; there is value {var?.Json} in version {var?.Version}"
            );
        }
    }

    private static async Task<Dictionary<string, Var>> AllAsync(Node node)
    {
        var request = new ListVarsRequest
        {
            Scope = "cluster",
            Prefix = "counter",
            PageSize = 10_000,
            Mode = new ReadMode(),
        };
        var reply = await node.Vars.ListVarsAsync(request, deadline: DateTime.UtcNow + Until.DefaultTimeout);
        return reply.Vars.ToDictionary(v => v.Key);
    }
}

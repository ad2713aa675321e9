using Grpc.Core;
using Pryv.V1;
using Pryvd.Model;

namespace Pryvd.Cli.Client;

/// <summary>Suggests the closest existing name for a node or component that was not found.</summary>
internal static class NameSuggestions
{
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(1);

    /// <param name="typed">The command-line arguments.</param>
    /// <returns>Null if no name is similar or the daemon does not respond.</returns>
    public static async Task<string?> Hint(Connection daemon, IEnumerable<string> typed, CancellationToken stop)
    {
        try
        {
            var stale = new ReadMode { Stale = true };
            var options = new CallOptions(
                deadline: TimeProvider.System.GetUtcNow().UtcDateTime + LookupTimeout,
                cancellationToken: stop
            );
            var nodes = await daemon.Nodes.ListNodesAsync(new ListNodesRequest { Mode = stale }, options);
            var components = await daemon.Components.ListComponentsAsync(new ListComponentsRequest { Mode = stale }, options);
            return Suggest(
                typed,
                [.. nodes.Nodes.Select(node => node.Name), .. components.Components.Select(component => component.Name)]
            );
        }
        catch (RpcException)
        {
            // The name suggestion is optional, so the original error is reported without a suggestion.
            return null;
        }
    }

    private static string? Suggest(IEnumerable<string> typed, List<string> known) =>
        typed
            .Select(word => word.Split('/')[0])
            .Where(word => word.Length > 0 && !known.Contains(word))
            .Select(word =>
                known.Find(name => name.Equals(word, StringComparison.OrdinalIgnoreCase))
                ?? SpellingSuggestion.FindClosest(word, known)
            )
            .OfType<string>()
            .Select(name => $"did you mean '{name}'?")
            .FirstOrDefault();
}

using System.CommandLine;
using System.CommandLine.Parsing;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Client;

/// <summary>Suggests the closest existing name for a node or component that was not found.</summary>
internal static class NameSuggestions
{
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Returns the arguments that the error is about, except those that never name a node or a component.</summary>
    public static IEnumerable<string> Candidates(ParseResult arguments, string error) =>
        arguments
            .CommandResult.Children.Where(child => child is not ArgumentResult { Argument.Name: "USER" or "KEY" })
            .SelectMany(child => child.Tokens)
            .Select(token => token.Value)
            .Where(word => error.Contains(word.Split('/', '=')[0], StringComparison.Ordinal));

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
            List<string> componentNames = [.. components.Components.Select(component => component.Name)];
            List<string> all = [.. nodes.Nodes.Select(node => node.Name), .. componentNames];
            return typed
                .Select(word => Suggest(word.Split('/')[0], InstanceId.TryParseWithPart(word, out _) ? componentNames : all))
                .FirstOrDefault(hint => hint is not null);
        }
        catch (RpcException)
        {
            // The name suggestion is optional, so the original error is reported without a suggestion.
            return null;
        }
    }

    private static string? Suggest(string word, List<string> known)
    {
        if (word.Length == 0 || known.Contains(word))
        {
            return null;
        }

        var closest = known.Find(name => name.Equals(word, StringComparison.OrdinalIgnoreCase))
            ?? SpellingSuggestion.FindClosest(word, known);
        return closest is null ? null : $"did you mean '{closest}'?";
    }
}

using System.Text.Json;
using Pryvd.Model.Schema;

namespace Pryvd.Model.Components;

/// <summary>Determines which version of the Raft command set nodes must support in order to read a component spec.</summary>
public static class SpecVersions
{
    /// <summary>Returns the lowest cluster version that supports the spec.</summary>
    /// <param name="specJson">
    /// The spec as JSON. For invalid JSON no minimum version is required, because the spec is rejected later anyway.
    /// </param>
    /// <param name="newest">The newest version that this build supports.</param>
    public static uint RequiredVersion(string specJson, uint newest)
    {
        try
        {
            using var spec = JsonDocument.Parse(specJson);
            var required = SpecFields.Table.RequiredVersion(spec.RootElement, newest);
            required = HasMultiProcessPart(spec.RootElement) ? Math.Max(required, 4) : required;
            required = LegacyLimits.AreExceededBy(spec.RootElement) ? Math.Max(required, 5) : required;
            required = HasScheduledParts(spec.RootElement) ? Math.Max(required, 7) : required;
            return specJson.Contains("${" + ClusterVariables.Prefix, StringComparison.Ordinal) ? Math.Max(required, 2) : required;
        }
        catch (Exception failure) when (failure is JsonException or InvalidOperationException)
        {
            return 1;
        }
    }

    private static bool HasScheduledParts(JsonElement spec) =>
        spec.TryGetProperty("parts", out var parts)
        && parts.EnumerateArray().Any(part => spec.TryGetProperty("schedule", out _) || part.TryGetProperty("schedule", out _));

    /// <summary>
    /// Returns true if any service (part) of the component runs more than one process. Older nodes accept such a spec but start
    /// only one process.
    /// </summary>
    private static bool HasMultiProcessPart(JsonElement spec) =>
        spec.TryGetProperty("parts", out var parts)
        && parts.EnumerateArray().Any(part => part.TryGetProperty("count", out var count) && count.GetInt32() != 1);
}

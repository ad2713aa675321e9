using System.Text.Json;
using Pryvd.Model.Schema;

namespace Pryvd.Model.Components;

/// <summary>Determines the version of the command set that nodes need in order to read a spec.</summary>
public static class SpecVersions
{
    /// <summary>Returns the lowest version that supports the spec.</summary>
    /// <param name="specJson">The spec as JSON. An unreadable spec needs no particular version, and is rejected when it is
    /// applied.</param>
    /// <param name="newest">The newest version that this build supports.</param>
    public static uint RequiredVersion(string specJson, uint newest)
    {
        try
        {
            using var spec = JsonDocument.Parse(specJson);
            var required = SpecFields.Table.RequiredVersion(spec.RootElement, newest);
            required = HasMultiProcessPart(spec.RootElement) ? Math.Max(required, 4) : required;
            required = LegacyLimits.AreExceededBy(spec.RootElement) ? Math.Max(required, 5) : required;
            return specJson.Contains("${" + ClusterVariables.Prefix, StringComparison.Ordinal) ? Math.Max(required, 2) : required;
        }
        catch (Exception failure) when (failure is JsonException or InvalidOperationException)
        {
            return 1;
        }
    }

    /// <summary>
    /// Returns true if a part has more than one process. Older nodes accept such a part but start only one process.
    /// </summary>
    private static bool HasMultiProcessPart(JsonElement spec) =>
        spec.TryGetProperty("parts", out var parts)
        && parts.EnumerateArray().Any(part => part.TryGetProperty("count", out var count) && count.GetInt32() != 1);
}

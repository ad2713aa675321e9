using System.Text.Json;

namespace Pryvd.Guard.Containers;

/// <summary>
/// podman does not flush the files of a new container, so a power cut can leave them empty, or lose its entry in the storage. Until
/// that container is removed, podman can describe neither it nor any network, and so no instance starts.
/// </summary>
internal static class DamagedContainers
{
    /// <summary>The words that precede the quoted id. podman has no error codes.</summary>
    private static readonly string[] _errors = ["getting graph driver info ", "getting container from store "];

    /// <summary>Returns the id of the damaged container that an error names, or null.</summary>
    public static string? FindId(EngineException failure) =>
        failure.Message.Split('"') is [var before, var id, ..]
        && _errors.Any(error => before.EndsWith(error, StringComparison.Ordinal))
            ? id
            : null;

    /// <summary>Removes the container, unless it runs or was not created by pryvd.</summary>
    /// <returns>Whether the container is gone.</returns>
    public static bool TryRemove(Engine engine, string id)
    {
        // Only podman's own API lists containers without inspecting them.
        var filter = Uri.EscapeDataString($$"""{"id":["{{id}}"]}""");
        using var answer = engine.Send("GET", $"/v3.0.0/libpod/containers/json?all=true&filters={filter}");
        foreach (var found in answer.Json().EnumerateArray())
        {
            if (
                found.GetProperty("Pid").GetInt32() != 0
                || found.GetProperty("Labels") is not { ValueKind: JsonValueKind.Object } labels
                || !labels.TryGetProperty(ContainerRequests.Label, out _)
            )
            {
                return false;
            }

            engine.Delete($"/containers/{id}?force=1&v=1");
        }

        return true;
    }
}

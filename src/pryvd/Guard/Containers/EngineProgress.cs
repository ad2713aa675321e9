using System.Text.Json;

namespace Pryvd.Guard.Containers;

/// <summary>
/// Reads the progress output of Docker or Podman, one JSON object per line. Errors arrive in this output too, because the HTTP
/// status has already been sent.
/// </summary>
internal static class EngineProgress
{
    /// <summary>Checks the container engine's progress output for errors.</summary>
    /// <exception cref="EngineException">The operation failed.</exception>
    public static void EnsureSuccess(string output)
    {
        foreach (var line in output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(line => line.StartsWith('{')))
        {
            var progress = JsonElement.Parse(line);
            if (progress.TryGetProperty("error", out var error))
            {
                throw new EngineException(error.GetString() ?? line);
            }

            // The field 'error' is deprecated, and newer engines omit it.
            if (progress.TryGetProperty("errorDetail", out var detail) && detail.ValueKind == JsonValueKind.Object)
            {
                throw new EngineException(detail.TryGetProperty("message", out var message) ? $"{message}" : line);
            }
        }
    }
}

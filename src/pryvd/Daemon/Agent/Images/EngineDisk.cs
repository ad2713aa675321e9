using System.Collections.Concurrent;
using Pryvd.Guard.Containers;
using Pryvd.Hosting;

namespace Pryvd.Agent.Images;

/// <summary>An engine records a new image before its files are flushed, so a power cut could leave them empty unnoticed.</summary>
internal static class EngineDisk
{
    /// <summary>The folder of each engine, by its socket. podman needs a third of a second to name it.</summary>
    private static readonly ConcurrentDictionary<string, string> Folders = new(StringComparer.Ordinal);

    /// <summary>Does nothing if this process cannot open the engine's folder.</summary>
    /// <exception cref="Guard.GuardException">The engine does not answer, or its disk has failed.</exception>
    public static void Flush(Engine engine)
    {
        if (!Environment.IsPrivilegedProcess)
        {
            return;
        }

        var folder = Folders.GetOrAdd(engine.Path, _ => ReadFolder(engine));
        try
        {
            if (Directory.Exists(folder))
            {
                DurableFile.FlushAll(folder);
            }
        }
        catch (IOException failure)
        {
            throw new EngineException(failure.Message);
        }
    }

    private static string ReadFolder(Engine engine) =>
        engine.Find("/info") is { } info && info.TryGetProperty("DockerRootDir", out var folder) ? $"{folder}" : "";
}

using Pryvd.Agent.Core;

namespace Pryvd.Agent.Runner;

/// <summary>Resolves a command's executable: an absolute path, a file in the artifact, or a name on the search path.</summary>
internal static class ExecutablePath
{
    /// <exception cref="FileNotFoundException">The executable does not exist. The message lists the locations that were
    /// searched.</exception>
    public static string Find(string executable, string artifact, string searchPath, Redactor? redactor = null)
    {
        if (executable.StartsWith('/'))
        {
            return File.Exists(executable)
                ? executable
                : throw Missing(
                    redactor,
                    $"There is no program {executable} on this node. Install it, or correct the command of the project."
                );
        }

        var inArtifact = Path.GetFullPath(Path.Combine(artifact, executable));
        if (File.Exists(inArtifact) && inArtifact.StartsWith(artifact + "/", StringComparison.Ordinal))
        {
            return inArtifact;
        }

        var found = executable.Contains('/', StringComparison.Ordinal)
            ? null
            : searchPath.Split(':').Select(folder => Path.Combine(folder, executable)).FirstOrDefault(File.Exists);
        return found
            ?? throw Missing(
                redactor,
                $"There is no program {executable} in the artifact of the project or on the search path "
                    + $"({searchPath}) of this node. Install it, or correct the command of the project."
            );
    }

    private static FileNotFoundException Missing(Redactor? redactor, string message) =>
        new((redactor ?? Redactor.None).Redact(message));
}

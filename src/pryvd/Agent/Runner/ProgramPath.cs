using Pryvd.Agent.Core;

namespace Pryvd.Agent.Runner;

/// <summary>Resolves a command's executable: an absolute path, a file in the artifact, or a name on the search path.</summary>
internal static class ProgramPath
{
    /// <exception cref="FileNotFoundException">The executable does not exist. The message lists the locations that were
    /// searched.</exception>
    public static string Find(string program, string artifact, string searchPath, Wording? wording = null)
    {
        if (program.StartsWith('/'))
        {
            return File.Exists(program) ? program : throw Missing(wording, $"There is no program {program} on this node. Install it, or correct the command of the component.");
        }

        var inArtifact = Path.GetFullPath(Path.Combine(artifact, program));
        if (File.Exists(inArtifact) && inArtifact.StartsWith(artifact + "/", StringComparison.Ordinal))
        {
            return inArtifact;
        }

        var found = program.Contains('/', StringComparison.Ordinal) ? null : searchPath.Split(':').Select(folder => Path.Combine(folder, program)).FirstOrDefault(File.Exists);
        return found ?? throw Missing(wording, $"There is no program {program} in the artifact of the component or on the search path ({searchPath}) of this node. Install it, or correct the command of the component.");
    }

    private static FileNotFoundException Missing(Wording? wording, string message) => new((wording ?? Wording.Plain).Of(message));
}

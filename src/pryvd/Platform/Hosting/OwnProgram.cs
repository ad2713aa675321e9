namespace Pryvd.Hosting;

/// <summary>How to start another process of this program.</summary>
internal static class OwnProgram
{
    private const string RuntimeVariable = "DOTNET_ROOT";

    /// <summary>
    /// The folder at which pryvd's systemd units bind-mount the pryvd executable. A running unit keeps its original file, so the
    /// guard process may still see the old executable after an upgrade.
    /// </summary>
    private const string MountedFolder = "/run/pryvd/program/";

    /// <summary>The command line with which other processes can run this executable.</summary>
    public static IReadOnlyList<string> Command =>
        Environment.ProcessPath is { } path && Path.GetFileNameWithoutExtension(path) != "dotnet"
            ? [path.StartsWith(MountedFolder, StringComparison.Ordinal) ? $"/usr/bin/{path[MountedFolder.Length..]}" : path]
            : ["dotnet", Path.Combine(AppContext.BaseDirectory, "pryvd.dll")];

    /// <summary>The environment that pryvd needs if the .NET runtime is not installed system-wide.</summary>
    public static IEnumerable<KeyValuePair<string, string>> Variables =>
        Environment.GetEnvironmentVariable(RuntimeVariable) is { Length: > 0 } runtime
            ? [KeyValuePair.Create(RuntimeVariable, runtime)]
            : [];
}

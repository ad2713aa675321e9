using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using System.Text.Json;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.VarFiles;
using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Client;

/// <summary>Lets the compose importer read the local files that a compose file refers to.</summary>
internal static class ComposeFolder
{
    public const int MaxBytes = 512 * 1024;

    private const int PermissionMask = 0x1FF;

    /// <param name="variable">Looks up a variable in the caller's environment.</param>
    /// <param name="file">The compose file, or - for standard input, in which case paths are relative to the current
    /// directory.</param>
    /// <param name="components">The folder for the component files.</param>
    /// <param name="others">The further compose files. As with 'docker compose -f', no other override file is read.</param>
    public static ComposeEnvironment CreateEnvironment(
        Func<string, string?> variable,
        string file,
        string components,
        params IReadOnlyList<string> others
    )
    {
        var folder = file == "-" ? Directory.GetCurrentDirectory() : Path.GetDirectoryName(Path.GetFullPath(file))!;
        var contents = new ConcurrentDictionary<string, LocalContent>(StringComparer.Ordinal);
        bool? IsFile(string path)
        {
            if (File.Exists(In(path)))
            {
                return true;
            }

            return Directory.Exists(In(path)) ? false : null;
        }

        return new ComposeEnvironment(variable, path => BoundedText.IfReadable(In(path), MaxBytes), IsFile)
        {
            Folder = ToComposePath(folder),
            TimeZone = ZoneName.For(TimeZoneInfo.Local),
            FilesIn = path => FilesIn(path, In(path)),
            Inspect = path => contents.GetOrAdd(In(path), LocalBundle.Inspect),
            Machine = Environment.MachineName,
            Glob = FilePattern.Find,
            ReadConfigFile = path => TextOf(In(path)),
            ModeOf = path =>
                !OperatingSystem.IsWindows() && File.Exists(In(path))
                    ? FileSpec.FormatMode((int)File.GetUnixFileMode(In(path)) & PermissionMask)
                    : "0644",
            Architecture = RuntimeInformation.ProcessArchitecture == Architecture.X64 ? "amd64" : "arm64",
            OverrideFiles = [.. others.Select(other => ToComposePath(Path.GetFullPath(other)))],
            FromComponent = path => ToComposePath(Path.GetRelativePath(Path.GetFullPath(components), In(path))),
        };

        string In(string path) => Path.GetFullPath(path, folder);
    }

    /// <summary>Lists the files in a folder recursively. Unreadable folders are treated as empty.</summary>
    private static IReadOnlyList<string> FilesIn(string path, string folder)
    {
        var options = new EnumerationOptions
        {
            RecurseSubdirectories = true,
            IgnoreInaccessible = true,
            AttributesToSkip = FileAttributes.ReparsePoint,
        };
        return !Directory.Exists(folder)
            ? []
            :
            [
                .. Directory
                    .EnumerateFiles(folder, "*", options)
                    .Take(ComposeEnvironment.MaxEmbeddedFiles + 1)
                    .Order(StringComparer.Ordinal)
                    .Select(file => $"{path.TrimEnd('/')}/{ToComposePath(Path.GetRelativePath(folder, file))}"),
            ];
    }

    /// <summary>Converts a local path to the forward slashes that compose files use, also on Windows.</summary>
    /// <param name="separator">The local directory separator.</param>
    internal static string ToComposePath(string path, char? separator = null) =>
        path.Replace(separator ?? Path.DirectorySeparatorChar, '/');

    private static string? TextOf(string path)
    {
        try
        {
            return
                BoundedText.IfReadable(path, VarFile.MaxSecretBytes) is { } text
                && JsonEncodedText.Encode(text).EncodedUtf8Bytes.Length + "\"\"".Length <= VarFile.MaxSecretBytes
                ? text
                : null;
        }
        catch (CliException)
        {
            // The file is too large or is not text.
            return null;
        }
    }
}

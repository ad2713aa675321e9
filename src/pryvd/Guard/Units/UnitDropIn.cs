using System.Text;
using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Guard.Units;

/// <summary>
/// Writes a component's custom unit settings to a drop-in file (systemd.unit(5)), so that systemd parses them as in any other
/// unit. Passing the settings over D-Bus would require a type for each setting, and systemd 252 cannot reload some settings
/// passed that way.
/// </summary>
internal static class UnitDropIn
{
    private const string Units = "/run/systemd/system";
    private const string Name = "50-pryvd.conf";
    private const string Strict = "ProtectSystem=strict";
    public const string DefaultKillMode = "control-group";

    /// <summary>Returns the unit's KillMode, or an empty string for a unit without settings.</summary>
    public static string KillModeOf(GuardUnitOrder request) =>
        request.Settings.Count == 0
            ? ""
            : request
                .Settings.Where(line => line.StartsWith(SystemdSettings.KillMode + "=", StringComparison.Ordinal))
                .Select(line => line[(SystemdSettings.KillMode.Length + 1)..])
                .LastOrDefault(DefaultKillMode);

    public static bool HasStop(GuardUnitOrder request) =>
        request.Settings.Any(line => line.StartsWith(SystemdSettings.Stop + "=", StringComparison.Ordinal));

    /// <summary>
    /// Writes the drop-in file, which must exist before systemd loads the unit. If the request has no custom settings, any
    /// drop-in file that pryvd wrote earlier is removed.
    /// </summary>
    /// <exception cref="GuardException">The file cannot be written.</exception>
    public static void Write(string unit, GuardUnitOrder request)
    {
        Remove(unit);
        if (request.Settings.Count == 0)
        {
            return;
        }

        var text = TextOf(request);
        try
        {
            Directory.CreateDirectory(FolderOf(unit));
            File.WriteAllText(Path.Combine(FolderOf(unit), Name), text);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new GuardException($"The settings of {unit} cannot be written to {FolderOf(unit)}: {failure.Message}", failure);
        }
    }

    /// <summary>Removes the systemd drop-in file that pryvd wrote for the unit. Other drop-in files are kept.</summary>
    public static void Remove(string unit)
    {
        var folder = FolderOf(unit);
        if (Directory.Exists(folder))
        {
            File.Delete(Path.Combine(folder, Name));
            if (!Directory.EnumerateFileSystemEntries(folder).Any())
            {
                Directory.Delete(folder);
            }
        }
    }

    /// <exception cref="GuardException">A setting spans several lines after its variables were substituted.</exception>
    internal static string TextOf(GuardUnitOrder request)
    {
        if (request.Settings.FirstOrDefault(line => !SystemdSettings.IsOneLine(line)) is { } broken)
        {
            throw new GuardException(
                $"'{broken.Split('=')[0]}' under 'unit' has several lines or ends with a backslash, which systemd would "
                    + "misread. Check the values of its variables."
            );
        }

        var text = new StringBuilder();
        foreach (
            var section in request.Settings.GroupBy(line => SystemdSettings.SectionOf(line[..Math.Max(0, line.IndexOf('='))]))
        )
        {
            text.Append('[').Append(section.Key).Append("]\n").AppendJoin('\n', section).Append('\n');
        }

        // With ProtectSystem=strict, the instance's own folders must stay writable.
        return request.Settings.Contains(Strict)
            ? text.Append("[Service]\nReadWritePaths=")
                .AppendJoin(' ', OwnFolders(request.Order).Select(path => $"\"-{Escaped(path)}\""))
                .Append('\n')
                .ToString()
            : text.ToString();
    }

    private static IEnumerable<string> OwnFolders(GuardOrder request) =>
        request
            .Environment.Where(line => line.StartsWith(InstanceVariables.Data + "=", StringComparison.Ordinal))
            .Select(line => line[(InstanceVariables.Data.Length + 1)..])
            .Append(request.WorkingDirectory)
            .Distinct();

    private static string Escaped(string path) =>
        path.Replace("\\", "\\\\", StringComparison.Ordinal)
            .Replace("\"", "\\\"", StringComparison.Ordinal)
            .Replace("%", "%%", StringComparison.Ordinal);

    private static string FolderOf(string unit) => Path.Combine(Units, unit + ".d");
}

using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>
/// Reads the environment variables of a systemd unit. Environment files override the variables set in the unit. Secrets from
/// those files are not written to the component file.
/// </summary>
/// <param name="file">The name of the imported file, used in messages to the user.</param>
/// <param name="secrets">Collects the secrets that are found.</param>
/// <param name="environment">Provides access to the files that the unit refers to.</param>
internal sealed class UnitEnvironment(string file, SecretExtractor secrets, ComposeEnvironment environment)
{
    private static readonly (string Key, char Folder, string Variable)[] Folders =
    [
        ("RuntimeDirectory", 't', "RUNTIME_DIRECTORY"),
        ("StateDirectory", 'S', "STATE_DIRECTORY"),
        ("CacheDirectory", 'C', "CACHE_DIRECTORY"),
        ("LogsDirectory", 'L', "LOGS_DIRECTORY"),
        ("ConfigurationDirectory", 'E', "CONFIGURATION_DIRECTORY"),
    ];

    /// <summary>Reads the variables of a unit.</summary>
    /// <param name="user">The Unix user that the unit runs as, or null if unknown.</param>
    public UnitVariables Read(UnitSettings unit, UnitManager manager, Account? user)
    {
        var own = new Dictionary<string, string>(StringComparer.Ordinal);
        if (user is not null)
        {
            own["HOME"] = user.Home;
            if (
                user.Name != Accounts.Root
                && !user.Shell.EndsWith("/nologin", StringComparison.Ordinal)
                && !user.Shell.EndsWith("/false", StringComparison.Ordinal)
            )
            {
                own["SHELL"] = user.Shell;
            }
        }

        if (manager.Owner is not null)
        {
            own["XDG_RUNTIME_DIR"] = manager.RuntimeFolder;
            own["DBUS_SESSION_BUS_ADDRESS"] = $"unix:path={manager.RuntimeFolder}/bus";
        }

        foreach (var setting in unit.Take("Environment"))
        {
            unit.Tokens(setting).ToList().ForEach(assignment => Assign(unit, setting, assignment, own));
        }

        unit.Take("EnvironmentFile").ToList().ForEach(setting => Add(unit, setting, own));
        foreach (var unset in unit.Take("UnsetEnvironment").SelectMany(unit.Tokens))
        {
            own.Remove(
                own.Where(variable => unset == variable.Key || unset == $"{variable.Key}={variable.Value}")
                    .Select(variable => variable.Key)
                    .FirstOrDefault()
                    ?? ""
            );
        }

        return new UnitVariables(own, SystemdVariables(unit, manager, user), advice => unit.AddNote("ExecStart", advice));
    }

    private static Dictionary<string, string> SystemdVariables(UnitSettings unit, UnitManager manager, Account? user)
    {
        var provided = Folders.ToDictionary(
            folder => folder.Variable,
            folder =>
                string.Join(
                    ':',
                    unit.Take(folder.Key)
                        .SelectMany(unit.Tokens)
                        .Select(name => $"{manager.FolderOf(folder.Folder)}/{name.Split(':')[0]}")
                ),
            StringComparer.Ordinal
        );
        provided["PATH"] = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
        if (user is not null)
        {
            (provided["USER"], provided["LOGNAME"], provided["SHELL"]) = (user.Name, user.Name, user.Shell);
        }

        return provided.Where(variable => variable.Value.Length > 0).ToDictionary(StringComparer.Ordinal);
    }

    private static void Assign(UnitSettings unit, UnitSetting setting, string assignment, Dictionary<string, string> own)
    {
        var sign = assignment.IndexOf('=', StringComparison.Ordinal);
        if (sign > 0 && SpecRules.IsVariableName(assignment[..sign]))
        {
            own[assignment[..sign]] = assignment[(sign + 1)..];
        }
        else
        {
            unit.AddNote(
                setting,
                $"'{Model.Clip.To(sign < 0 ? assignment : assignment[..sign], 64)}' is not a valid assignment; systemd ignores it, and so does the import"
            );
        }
    }

    /// <summary>Adds the variables of an EnvironmentFile setting. The path may be a pattern that matches several files.</summary>
    private void Add(UnitSettings unit, UnitSetting setting, Dictionary<string, string> own)
    {
        var path = unit.Expand(setting, setting.Value).TrimStart('-');
        var files = (path.AsSpan().IndexOfAny("*?[") < 0 ? [path] : environment.Glob(path))
            .Select(found => (Path: found, Text: environment.File(found)))
            .Where(found => found.Text is not null)
            .ToList();
        if (files.Count == 0 && !setting.Value.StartsWith('-'))
        {
            unit.AddNote(
                setting,
                $"{Model.Clip.To(path, 128)} cannot be read, so its variables are missing; run the import on the machine where the file exists"
            );
        }

        foreach (var (found, text) in files)
        {
            foreach (var line in SystemdEnvironmentFile.Read(text!))
            {
                Add(unit, setting, found, line, own);
            }
        }
    }

    private void Add(UnitSettings unit, UnitSetting setting, string path, VariableLine line, Dictionary<string, string> own)
    {
        if (!SpecRules.IsVariableName(line.Name))
        {
            unit.AddNote(
                setting,
                $"'{Model.Clip.To(line.Name, 64)}' in line {line.Line} of {path} is not a valid variable name; systemd ignores it, and so does the import"
            );
            return;
        }

        own[line.Name] = secrets.Seal(line.Name, line.Value, null);
        secrets.AddNotes(
            own[line.Name],
            (secret, advice) => unit.AddNote(setting with { Key = secret }, advice),
            $"{SecretExtractor.Command(file)} sets the variable for this component"
        );
    }
}

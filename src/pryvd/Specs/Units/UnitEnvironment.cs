using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>
/// Reads the environment of a unit: its own variables, overridden by those from its environment files. Secrets in those files are
/// kept out of the component.
/// </summary>
/// <param name="file">The imported file, used in notes.</param>
/// <param name="secrets">Collects the secrets that are found.</param>
/// <param name="around">Provides the files.</param>
internal sealed class UnitEnvironment(string file, SealedValues secrets, ComposeSurroundings around)
{
    private static readonly (string Key, char Folder, string Variable)[] Folders =
        [("RuntimeDirectory", 't', "RUNTIME_DIRECTORY"), ("StateDirectory", 'S', "STATE_DIRECTORY"), ("CacheDirectory", 'C', "CACHE_DIRECTORY"), ("LogsDirectory", 'L', "LOGS_DIRECTORY"), ("ConfigurationDirectory", 'E', "CONFIGURATION_DIRECTORY")];

    /// <summary>Reads the variables of a unit.</summary>
    /// <param name="user">The user that the unit runs as; null if unknown.</param>
    public UnitVariables Of(UnitSettings unit, UnitManager manager, Account? user)
    {
        var own = new Dictionary<string, string>(StringComparer.Ordinal);
        if (user is not null)
        {
            own["HOME"] = user.Home;
            if (user.Name != Accounts.Root && !user.Shell.EndsWith("/nologin", StringComparison.Ordinal) && !user.Shell.EndsWith("/false", StringComparison.Ordinal))
            {
                own["SHELL"] = user.Shell;
            }
        }

        if (manager.Person is not null)
        {
            own["XDG_RUNTIME_DIR"] = manager.RuntimeFolder;
            own["DBUS_SESSION_BUS_ADDRESS"] = $"unix:path={manager.RuntimeFolder}/bus";
        }

        foreach (var setting in unit.Of("Environment"))
        {
            unit.Words(setting).ToList().ForEach(word => Assign(unit, setting, word, own));
        }

        unit.Of("EnvironmentFile").ToList().ForEach(setting => Add(unit, setting, own));
        foreach (var unset in unit.Of("UnsetEnvironment").SelectMany(unit.Words))
        {
            own.Remove(own.Where(variable => unset == variable.Key || unset == $"{variable.Key}={variable.Value}").Select(variable => variable.Key).FirstOrDefault() ?? "");
        }

        return new UnitVariables(own, Given(unit, manager, user), advice => unit.Note("ExecStart", advice));
    }

    private static Dictionary<string, string> Given(UnitSettings unit, UnitManager manager, Account? user)
    {
        var given = Folders.ToDictionary(
            folder => folder.Variable, folder => string.Join(':', unit.Of(folder.Key).SelectMany(unit.Words).Select(name => $"{manager.FolderOf(folder.Folder)}/{name.Split(':')[0]}")), StringComparer.Ordinal);
        given["PATH"] = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
        if (user is not null)
        {
            (given["USER"], given["LOGNAME"], given["SHELL"]) = (user.Name, user.Name, user.Shell);
        }

        return given.Where(variable => variable.Value.Length > 0).ToDictionary(StringComparer.Ordinal);
    }

    private static void Assign(UnitSettings unit, UnitSetting setting, string word, Dictionary<string, string> own)
    {
        var sign = word.IndexOf('=', StringComparison.Ordinal);
        if (sign > 0 && SpecRules.IsVariableName(word[..sign]))
        {
            own[word[..sign]] = word[(sign + 1)..];
        }
        else
        {
            unit.Note(setting, $"'{Model.Clip.To(sign < 0 ? word : word[..sign], 64)}' is not a valid assignment; systemd ignores it, and so does the import");
        }
    }

    /// <summary>Adds the variables of an EnvironmentFile setting. The path may be a pattern that matches several files.</summary>
    private void Add(UnitSettings unit, UnitSetting setting, Dictionary<string, string> own)
    {
        var path = unit.Filled(setting, setting.Value).TrimStart('-');
        var texts = (path.AsSpan().IndexOfAny("*?[") < 0 ? [path] : around.Matching(path)).Select(found => (Path: found, Text: around.File(found))).Where(found => found.Text is not null).ToList();
        if (texts.Count == 0 && !setting.Value.StartsWith('-'))
        {
            unit.Note(setting, $"{Model.Clip.To(path, 128)} cannot be read, so its variables are missing; run the import on the machine that has it");
        }

        foreach (var (found, text) in texts)
        {
            foreach (var line in VariableFile.Read(text!))
            {
                Add(unit, setting, found, line, own);
            }
        }
    }

    private void Add(UnitSettings unit, UnitSetting setting, string path, VariableLine line, Dictionary<string, string> own)
    {
        if (!SpecRules.IsVariableName(line.Name))
        {
            unit.Note(setting, $"'{Model.Clip.To(line.Name, 64)}' in line {line.Line} of {path} is not a valid variable name; systemd ignores it, and so does the import");
            return;
        }

        own[line.Name] = secrets.Seal(line.Name, line.Value, null);
        secrets.Tell(own[line.Name], (secret, advice) => unit.Note(setting with { Key = secret }, advice), $"{SealedValues.Command(file)} sets it for this component");
    }
}

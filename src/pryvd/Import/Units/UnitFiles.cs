using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>Converts systemd units to component files, one per service.</summary>
public static class UnitFiles
{
    private const StringComparison Ordinal = StringComparison.Ordinal;
    private const string Service = ".service";
    private const string Timer = ".timer";

    public static bool IsUnit(string text) => UnitSyntax.IsUnit(text);

    /// <summary>Finds the file that defines a unit when the given path is not a file. Returns null if there is none.</summary>
    /// <param name="path">
    /// The name of an installed systemd unit, or a path such as app@blue.service in the folder that holds the template
    /// app@.service.
    /// </param>
    /// <param name="isFile">Tests whether a file exists.</param>
    public static string? Find(string path, Func<string, bool> isFile)
    {
        if (!path.Contains('/', Ordinal))
        {
            return UnitFolders.Find(path, isFile);
        }

        return UnitFolders.TemplateOf(Paths.FileName(path)) is { } template && isFile(Paths.Sibling(path, template))
            ? Paths.Sibling(path, template)
            : null;
    }

    /// <summary>Imports a unit file.</summary>
    /// <param name="file">The file path, used in messages to the user and to derive names.</param>
    /// <param name="text">The file content. It may contain several units, as <c>systemctl cat</c> prints them.</param>
    /// <param name="composeEnvironment">Provides neighbouring files and information about the machine.</param>
    public static ImportedComponents Import(string file, string text, ComposeEnvironment composeEnvironment)
    {
        var units = UnitParser.Read(file, text).ToDictionary(unit => unit.Key, unit => unit.ToList(), StringComparer.Ordinal);
        if (ImportedComponents.ValidateCount(file, units.Count) is { } fault)
        {
            return new ImportedComponents([], [], fault);
        }

        var notes = new ImportNotes(file, _ => null);
        units.Keys.ToList().ForEach(unit => AddCompanion(unit, units, composeEnvironment));
        units.Keys.ToList().ForEach(unit => units[unit].AddRange(DropInSettings(file, unit, units[unit], composeEnvironment)));
        var secrets = new SecretExtractor(composeEnvironment);
        var components = units
            .Where(unit => unit.Value.Exists(setting => setting.Section == "Service"))
            .Select(unit =>
                Component(
                    unit.Key,
                    unit.Value,
                    TimerOf(unit.Key, units),
                    new UnitEnvironment(FileOf(unit.Key), secrets, composeEnvironment),
                    composeEnvironment,
                    notes
                )
            )
            .OfType<ImportedComponent>()
            .ToList();
        return components.Count > 0
            ? new ImportedComponents(components, notes.All(), null)
            {
                Secrets =
                [
                    .. components.SelectMany(component =>
                        secrets
                            .ReferencedIn(ComposeInterpolator.TextOf(component.Document))
                            .Select(secret => new ImportedSecret(component.Name, secret.Key, secret.Value))
                    ),
                ],
            }
            : new ImportedComponents(
                [],
                [],
                new SpecFault(
                    file,
                    1,
                    1,
                    "no service that starts a program was found; provide a unit with ExecStart under [Service], and put its timer, if any, next to it"
                )
            );

        // Returns the file name to show in messages about a unit. If the input contains several services, each service's own file
        // is named.
        string FileOf(string unit) =>
            units.Keys.Count(other => other.EndsWith(Service, Ordinal)) > 1 ? Paths.Sibling(units[unit][0].File, unit) : file;
    }

    /// <summary>Loads the service that belongs to a timer, or the timer that belongs to a service.</summary>
    private static void AddCompanion(
        string unit,
        Dictionary<string, List<UnitSetting>> units,
        ComposeEnvironment composeEnvironment
    )
    {
        var stem = Paths.Stem(unit);
        var other = unit.EndsWith(Timer, Ordinal) ? Text(units[unit], "Unit") ?? stem + Service : stem + Timer;
        var location = UnitFolders.FindCompanion(other, units[unit][0].File, composeEnvironment);
        if (!units.ContainsKey(other) && composeEnvironment.File(location.StartsWith('/') ? location : other) is { } text)
        {
            units[other] = [.. UnitParser.Read(location, text).SelectMany(settings => settings)];
        }
    }

    /// <summary>Returns the settings from drop-in files, unless the imported text already included them.</summary>
    private static IEnumerable<UnitSetting> DropInSettings(
        string file,
        string unit,
        List<UnitSetting> known,
        ComposeEnvironment composeEnvironment
    )
    {
        var location = known.Count > 0 && known[0].File.StartsWith('/') ? known[0].File : file;
        return known.Exists(setting => setting.File.EndsWith(".conf", Ordinal))
            ? []
            : UnitFolders
                .DropInsOf(unit, location, composeEnvironment)
                .SelectMany(path => UnitParser.Read(path, composeEnvironment.File(path) ?? "").SelectMany(settings => settings))
                .ToList();
    }

    private static List<UnitSetting>? TimerOf(string service, Dictionary<string, List<UnitSetting>> units) =>
        units
            .Where(unit =>
                unit.Key.EndsWith(Timer, Ordinal)
                && unit.Value.Exists(setting => setting.Section == "Timer")
                && (Text(unit.Value, "Unit") ?? Paths.Stem(unit.Key) + Service) == service
            )
            .Select(unit => unit.Value)
            .FirstOrDefault();

    private static string? Text(List<UnitSetting> settings, string key) =>
        settings.FindLast(setting => setting.Key == key)?.Value is { Length: > 0 } text ? text : null;

    private static ImportedComponent? Component(
        string unit,
        List<UnitSetting> settings,
        List<UnitSetting>? timer,
        UnitEnvironment environment,
        ComposeEnvironment composeEnvironment,
        ImportNotes notes
    )
    {
        settings = UnitSections.Effective(settings, "Service", notes);
        timer = timer is null ? null : UnitSections.Effective(timer, "Timer", notes);
        if (Text(settings, "ExecStart") is not { } start)
        {
            return null;
        }

        var accounts = new Accounts(composeEnvironment);
        var file = settings[0].File;
        var manager = UnitManager.ForPath(
            file.StartsWith('/') ? file : $"{composeEnvironment.Folder}/{file}",
            accounts,
            composeEnvironment
        );

        // A unit that was not read from a file has no name, so name it after the program that it runs.
        var name = new UnitName(
            unit.EndsWith(Service, Ordinal)
                ? unit
                : Paths.FileName(UnitTokenizer.Split(start).Words is [var program, ..] ? program : unit) + Service,
            manager,
            composeEnvironment
        );
        var own = new UnitSettings(settings, name, notes);
        var user = new UnitUser(own, manager, accounts);
        var times = timer is null ? null : new UnitTimer(new UnitSettings(timer, name, notes), composeEnvironment.TimeZone);
        var component = new UnitComponent(own, manager, times, composeEnvironment).Write(
            environment.Read(own, manager, user.Account),
            user
        );
        var disable = DisableCommand(
            unit.EndsWith(Service, Ordinal) ? unit : name.Component + Service,
            timer is not null,
            manager.Owner is not null
        );
        own.NoteSection(
            "Service",
            $"stop the unit with {disable} before you apply the component, or both will write to the same files"
        );
        ImportNotes.RejectionsOf(component.Document).ForEach(rejection => own.AddNote("ExecStart", rejection));
        return component;
    }

    private static string DisableCommand(string unit, bool hasTimer, bool isUserUnit)
    {
        var systemctl = isUserUnit ? "systemctl --user" : "systemctl";
        if (hasTimer)
        {
            return $"'{systemctl} disable --now {Paths.Stem(unit)}{Timer}'";
        }

        return unit.Contains("@.", Ordinal)
            ? $"'{systemctl} disable --now {unit.Replace("@.", "@NAME.", Ordinal)}', for each NAME,"
            : $"'{systemctl} disable --now {unit}'";
    }
}

/// <summary>One setting of a unit.</summary>
/// <param name="Section">For example <c>Service</c>.</param>
/// <param name="Key">For example <c>ExecStart</c>.</param>
/// <param name="Value">The text after the equals sign, with continuation lines joined.</param>
/// <param name="File">The file that contains the setting.</param>
/// <param name="Line">1-based line number in that file.</param>
internal sealed record UnitSetting(string Section, string Key, string Value, string File, int Line);

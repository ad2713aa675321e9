using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>Converts systemd units to component files, one per service.</summary>
public static class UnitFiles
{
    private const StringComparison Exactly = StringComparison.Ordinal;
    private const string Service = ".service";
    private const string Timer = ".timer";

    public static bool IsOne(string text) => UnitText.IsOne(text);

    /// <summary>Finds the file that defines a unit when the given path is not a file. Returns null if there is none.</summary>
    /// <param name="path">The name of an installed unit, or the path of a template instance next to its template.</param>
    /// <param name="isFile">Tests whether a file exists.</param>
    public static string? Find(string path, Func<string, bool> isFile)
    {
        if (!path.Contains('/', Exactly))
        {
            return UnitFolders.Find(path, isFile);
        }

        return UnitFolders.TemplateOf(Paths.Last(path)) is { } template && isFile(Paths.Beside(path, template)) ? Paths.Beside(path, template) : null;
    }

    /// <summary>Imports a unit file.</summary>
    /// <param name="file">The file path, used in notes and names.</param>
    /// <param name="text">The file content. It may contain several units, as <c>systemctl cat</c> prints them.</param>
    /// <param name="around">Provides neighbouring files and information about the machine.</param>
    public static ImportedComponents Import(string file, string text, ComposeSurroundings around)
    {
        var units = UnitText.Read(file, text).ToDictionary(unit => unit.Key, unit => unit.ToList(), StringComparer.Ordinal);
        if (ImportedComponents.TooMany(file, units.Count) is { } fault)
        {
            return new ImportedComponents([], [], fault);
        }

        var notes = new Notes(file, _ => null);
        units.Keys.ToList().ForEach(unit => AddOther(unit, units, around));
        units.Keys.ToList().ForEach(unit => units[unit].AddRange(Additions(file, unit, units[unit], around)));
        var secrets = new SealedValues(around);
        var components = units.Where(unit => unit.Value.Exists(setting => setting.Section == "Service"))
            .Select(unit => Component(unit.Key, unit.Value, TimerOf(unit.Key, units), new UnitEnvironment(FileOf(unit.Key), secrets, around), around, notes)).OfType<ImportedComponent>().ToList();
        return components.Count > 0 ? new ImportedComponents(components, notes.All(), null) { Secrets = [.. components.SelectMany(component => secrets.In(component.Yaml).Select(secret => new ImportedSecret(component.Name, secret.Key, secret.Value)))] }
            : new ImportedComponents([], [], new SpecFault(file, 1, 1, "no service that starts a program was found; provide a unit with ExecStart under [Service], and put its timer, if any, next to it"));

        // If several services were given, each refers to its own file.
        string FileOf(string unit) => units.Keys.Count(other => other.EndsWith(Service, Exactly)) > 1 ? Paths.Beside(units[unit][0].File, unit) : file;
    }

    /// <summary>Loads the service that belongs to a timer, or the timer that belongs to a service.</summary>
    private static void AddOther(string unit, Dictionary<string, List<UnitSetting>> units, ComposeSurroundings around)
    {
        var stem = Paths.Stem(unit);
        var other = unit.EndsWith(Timer, Exactly) ? Text(units[unit], "Unit") ?? stem + Service : stem + Timer;
        var place = UnitFolders.PlaceOf(other, units[unit][0].File, around);
        if (!units.ContainsKey(other) && around.File(place.StartsWith('/') ? place : other) is { } text)
        {
            units[other] = [.. UnitText.Read(place, text).SelectMany(settings => settings)];
        }
    }

    /// <summary>Returns the settings from drop-in files, unless the imported text already included them.</summary>
    private static IEnumerable<UnitSetting> Additions(string file, string unit, List<UnitSetting> known, ComposeSurroundings around)
    {
        var place = known.Count > 0 && known[0].File.StartsWith('/') ? known[0].File : file;
        return known.Exists(setting => setting.File.EndsWith(".conf", Exactly)) ? []
            : UnitFolders.AdditionsTo(unit, place, around).SelectMany(path => UnitText.Read(path, around.File(path) ?? "").SelectMany(settings => settings)).ToList();
    }

    private static List<UnitSetting>? TimerOf(string service, Dictionary<string, List<UnitSetting>> units) =>
        units.Where(unit => unit.Key.EndsWith(Timer, Exactly) && unit.Value.Exists(setting => setting.Section == "Timer") && (Text(unit.Value, "Unit") ?? Paths.Stem(unit.Key) + Service) == service).Select(unit => unit.Value).FirstOrDefault();

    private static string? Text(List<UnitSetting> settings, string key) => settings.FindLast(setting => setting.Key == key)?.Value is { Length: > 0 } text ? text : null;

    private static ImportedComponent? Component(string unit, List<UnitSetting> settings, List<UnitSetting>? timer, UnitEnvironment environment, ComposeSurroundings around, Notes notes)
    {
        if (Text(settings, "ExecStart") is not { } start)
        {
            return null;
        }

        var accounts = new Accounts(around);
        var file = settings[0].File;
        var manager = UnitManager.Of(file.StartsWith('/') ? file : $"{around.Folder}/{file}", accounts, around);

        // A unit that was not read from a file has no name, so it is named after its program.
        var name = new UnitName(unit.EndsWith(Service, Exactly) ? unit : Paths.Last(UnitWords.Split(start).Words is [var program, ..] ? program : unit) + Service, manager, around);
        var own = new UnitSettings(settings, name, notes);
        var user = new UnitUser(own, manager, accounts);
        var times = timer is null ? null : new UnitTimer(new UnitSettings(timer, name, notes), around.Zone);
        var yaml = new UnitComponent(own, manager, times, around).Write(environment.Of(own, manager, user.Account), user);
        own.NoteSection("Service", $"stop the unit with {Ending(unit.EndsWith(Service, Exactly) ? unit : name.Component + Service, timer is not null, manager.Person is not null)} before you apply the component, or both will write to the same files");
        Refusals.Of(name.Component, yaml).ToList().ForEach(refusal => own.Note("ExecStart", refusal));
        return new ImportedComponent(name.Component, yaml);
    }

    private static string Ending(string unit, bool hasTimer, bool isOfPerson)
    {
        var systemctl = isOfPerson ? "systemctl --user" : "systemctl";
        if (hasTimer)
        {
            return $"'{systemctl} disable --now {Paths.Stem(unit)}{Timer}'";
        }

        return unit.Contains("@.", Exactly)
            ? $"'{systemctl} disable --now {unit.Replace("@.", "@NAME.", Exactly)}', for each NAME,"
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

using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>Turns units of systemd into component files, one for each service.</summary>
public static class UnitFiles
{
    private const StringComparison Exactly = StringComparison.Ordinal;
    private const string Service = ".service";
    private const string Timer = ".timer";

    /// <summary>Whether a text is a unit.</summary>
    public static bool IsOne(string text) => UnitText.IsOne(text);

    /// <summary>The file that has the text of a unit which has no file of its own. Null when there is none.</summary>
    /// <param name="path">The name of a unit of this machine, or the path of an instance beside its template.</param>
    /// <param name="isFile">Whether there is a file at a path.</param>
    public static string? Find(string path, Func<string, bool> isFile) => !path.Contains('/', Exactly) ? UnitFolders.Find(path, isFile)
        : UnitFolders.TemplateOf(Paths.Last(path)) is { } template && isFile(Paths.Beside(path, template)) ? Paths.Beside(path, template) : null;

    /// <param name="file">Its path, for notes and names.</param>
    /// <param name="text">Its text, which may have several units, as <c>systemctl cat</c> prints them.</param>
    /// <param name="around">What lies beside it, and on the machine.</param>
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
            : new ImportedComponents([], [], new SpecFault(file, 1, 1, "there is no service here that starts a program; give a unit with ExecStart below [Service], and its timer beside it"));

        // Of several that were given, each has its own file.
        string FileOf(string unit) => units.Keys.Count(other => other.EndsWith(Service, Exactly)) > 1 ? Paths.Beside(units[unit][0].File, unit) : file;
    }

    /// <summary>A timer finds its service, and a service its timer.</summary>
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

    /// <summary>What other files add, unless the text had it already.</summary>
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

        // Without a file the unit has no name, and its program gives it one.
        var name = new UnitName(unit.EndsWith(Service, Exactly) ? unit : Paths.Last(UnitWords.Split(start).Words is [var program, ..] ? program : unit) + Service, manager, around);
        var own = new UnitSettings(settings, name, notes);
        var user = new UnitUser(own, manager, accounts);
        var times = timer is null ? null : new UnitTimer(new UnitSettings(timer, name, notes), around.Zone);
        var yaml = new UnitComponent(own, manager, times, around).Write(environment.Of(own, manager, user.Account), user);
        own.NoteSection("Service", $"end it with {Ending(unit.EndsWith(Service, Exactly) ? unit : name.Component + Service, timer is not null, manager.Person is not null)} before you apply the component, or two of it write to the same files");
        Refusals.Of(name.Component, yaml).ToList().ForEach(refusal => own.Note("ExecStart", refusal));
        return new ImportedComponent(name.Component, yaml);
    }

    private static string Ending(string unit, bool hasTimer, bool isOfPerson)
    {
        var systemctl = isOfPerson ? "systemctl --user" : "systemctl";
        return hasTimer ? $"'{systemctl} disable --now {Paths.Stem(unit)}{Timer}'"
            : unit.Contains("@.", Exactly) ? $"'{systemctl} disable --now {unit.Replace("@.", "@NAME.", Exactly)}', for each NAME,"
            : $"'{systemctl} disable --now {unit}'";
    }
}

/// <summary>A line of a unit.</summary>
/// <param name="Section">Such as <c>Service</c>.</param>
/// <param name="Key">Such as <c>ExecStart</c>.</param>
/// <param name="Value">What follows the sign, with continued lines joined.</param>
/// <param name="File">Where it stands.</param>
/// <param name="Line">There; counts from 1.</param>
internal sealed record UnitSetting(string Section, string Key, string Value, string File, int Line);

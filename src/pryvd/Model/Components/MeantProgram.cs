namespace Pryvd.Model.Components;

/// <summary>
/// Resolves a name such as <c>wiki</c>, <c>wiki/0</c>, <c>wiki/db</c> or <c>wiki/0/db</c> to a single instance or part. Any
/// unambiguous form is accepted.
/// </summary>
/// <param name="Found">The instance or, if it has parts, the part. Null if there is no match or more than one.</param>
/// <param name="Problem">Why the name could not be resolved, with the possible choices.</param>
public sealed record MeantProgram(InstanceId? Found, string Problem)
{
    private const int MostChoices = 12;

    /// <summary>True if nothing matches the name, false if the name is ambiguous or resolved.</summary>
    public bool IsUnknown { get; private init; }

    public static MeantProgram Of(ComponentTables running, string text)
    {
        var words = text.Split('/');
        var (isOne, part) = InstanceId.TryParseWithPart(text, out var id) ? (true, id.Part) : (false, words.Length == 2 ? words[1] : "");
        if (!isOne && words.Length > 2)
        {
            return Unknown($"'{Clip.To(text, Names.MaxName)}' is not a valid instance name; use a form such as wiki, wiki/0, wiki/db or wiki/0/db.");
        }

        if (!running.Components.ContainsKey(words[0]))
        {
            return Unknown(NoComponent(running, words[0]));
        }

        var instances = (isOne ? [running.Assignments.Find(id.Whole)] : ServingOf(running, words[0])).OfType<Assignment>().ToList();
        if (instances.Count == 0)
        {
            return Unknown($"{(isOne ? id.Whole : $"Component {words[0]}")} is not placed on any node; 'pryvd component explain {words[0]}' shows why.");
        }

        var programs = instances.SelectMany(ProgramsOf).ToList();
        return programs.Where(program => part.Length == 0 || program.Part == part).ToList() switch
        {
            [var found] => new MeantProgram(found, ""),
            [] => Unknown(programs.TrueForAll(program => program.Part.Length == 0)
                ? $"{words[0]} has no parts; omit '/{part}'."
                : $"{words[0]} has no part {part}; there are {Choices(programs)}."),
            var several => new MeantProgram(null, $"{text} is ambiguous; specify one of {Choices(several)}."),
        };
    }

    /// <summary>Returns the ids of the separately running processes: the parts, or the instance itself.</summary>
    public static IEnumerable<InstanceId> ProgramsOf(Assignment instance) => PartOrders.Of(instance).Select(part => part.Instance);

    /// <summary>Returns the copy that accepts writes for each instance.</summary>
    private static IEnumerable<Assignment?> ServingOf(ComponentTables running, string component) =>
        running.Assignments.Of(component).GroupBy(item => item.Instance.First).Select(copies => running.Assignments.ServingOf(copies.Key) ?? copies.First());

    private static string NoComponent(ComponentTables running, string name)
    {
        var parts = running.Components.Values.Where(item => item.Spec.Parts.Any(part => part.Name == name)).Select(item => $"{item.Name}/{name}").Take(MostChoices).ToList();
        return $"There is no component '{Clip.To(name, Names.MaxName)}'; {(parts.Count > 0 ? $"did you mean {string.Join(" or ", parts)}?" : "'pryvd component list' shows the existing ones.")}";
    }

    private static string Choices(IReadOnlyCollection<InstanceId> programs) =>
        $"{string.Join(", ", programs.Take(MostChoices))}{(programs.Count > MostChoices ? $" and {programs.Count - MostChoices} more" : "")}";

    private static MeantProgram Unknown(string problem) => new(null, problem) { IsUnknown = true };
}

using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Collects the notes (advice and warnings) that an import shows to the user. Identical advice for several lines is merged into
/// one note.
/// </summary>
/// <param name="file">The compose file.</param>
/// <param name="advice">Returns the advice for a key that has no equivalent, or null for no note.</param>
internal sealed class ImportNotes(string file, Func<string, string?> advice)
{
    private readonly List<ImportNote> _notes = [];
    private readonly List<(string Host, ImportNote Note)> _unrouted = [];

    public string File => file;

    /// <summary>Returns the advice for each error for which the cluster would reject an imported component.</summary>
    public static List<string> RejectionsOf(YamlMap component) => [.. SpecFiles.Draft("", component).Faults.Select(AdviceFor)];

    public static string AdviceFor(SpecFault fault) => $"the cluster would reject this component: {fault.Message}";

    /// <summary>
    /// The first error for which docker compose rejects the project. It prevents a deploy, but not a conversion.
    /// </summary>
    public SpecFault? Refusal { get; private set; }

    public void Refuse(SourcePosition at, string reason) =>
        Refusal ??= new SpecFault(at.File ?? file, at.Line, at.Column, reason);

    public void Add(SourcePosition at, string key, string advice) => Add(new ImportNote(at.File ?? file, at.Line, key, advice));

    /// <summary>Adds the advice for a key that the import did not use.</summary>
    /// <param name="path">The key with its parent keys, such as <c>deploy.labels</c>.</param>
    public void AddUnusedKey(SourcePosition at, string key, string path)
    {
        if (advice(path) is { } text)
        {
            Add(at, key, text);
        }
    }

    /// <summary>
    /// Warnings that imported services would be missing data that they can access under compose. The project is not applied if
    /// there is any such warning.
    /// </summary>
    public List<ImportNote> MissingData { get; } = [];

    public void Add(ImportNote note) => _notes.Add(note);

    /// <summary>Adds the note that a host name, with its path, gets no route.</summary>
    public void AddUnrouted(string host, ImportNote note) => _unrouted.Add((host, note));

    /// <summary>Drops those notes for the host names to which another setting gives a route.</summary>
    public void DropRouted(YamlMap component)
    {
        var hosts = ((component.Find("routes") as YamlMap)?.Entries ?? []).Select(route => route.Key.Value).ToList();
        _unrouted.RemoveAll(item => hosts.Contains(item.Host, StringComparer.OrdinalIgnoreCase));
    }

    /// <summary>Returns the notes, sorted by file and line.</summary>
    public IReadOnlyList<ImportNote> All() =>
        [
            .. _notes
                .Concat(_unrouted.Select(item => item.Note))
                .Distinct()
                .OrderBy(note => note.File != file)
                .ThenBy(note => note.File, StringComparer.Ordinal)
                .ThenBy(note => note.Line)
                .GroupBy(note => (note.File, note.Key, note.Advice))
                .Select(same =>
                    same.First() with
                    {
                        Advice = same.Key.Advice + Also([.. same.Skip(1).Select(note => note.Line)]),
                    }
                ),
        ];

    private static string Also(IReadOnlyList<int> lines) =>
        lines.Count switch
        {
            0 => "",
            1 => $" (also line {lines[0]})",
            _ => $" (also lines {string.Join(", ", lines)})",
        };
}

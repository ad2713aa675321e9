using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>The settings of one systemd unit. Tracks which keys the import reads, so that unused keys can be reported.</summary>
/// <param name="all">The settings in file order.</param>
/// <param name="name">The unit name, used to expand the % specifiers.</param>
internal sealed class UnitSettings(IReadOnlyList<UnitSetting> all, UnitName name, ImportNotes notes)
{
    private readonly HashSet<string> _taken = new(StringComparer.Ordinal);

    public UnitName Name => name;

    /// <summary>
    /// Marks a key as imported and returns all of its values, without expanding them. As in systemd, an empty value discards the
    /// values before it.
    /// </summary>
    public IReadOnlyList<UnitSetting> Take(string key) => Take([key]);

    /// <summary>Marks several synonymous keys as used and returns all of their values.</summary>
    public IReadOnlyList<UnitSetting> Take(params string[] keys)
    {
        _taken.UnionWith(keys);
        var matching = all.Where(setting => keys.Contains(setting.Key)).ToList();
        return [.. matching.Skip(matching.FindLastIndex(setting => setting.Value.Length == 0) + 1)];
    }

    /// <summary>The keys in file order.</summary>
    public IReadOnlyList<string> Names => [.. all.Select(setting => setting.Key).Distinct()];

    /// <summary>Returns the last value of these keys with specifiers expanded, or null if there is none.</summary>
    public string? Text(params string[] keys) => Take(keys) is [.., var last] ? Expand(last, last.Value) : null;

    public bool IsTrue(string key) => Text(key)?.ToLowerInvariant() is "yes" or "y" or "true" or "t" or "on" or "1";

    public string Expand(UnitSetting setting, string text) => name.Fill(text, setting.File, advice => AddNote(setting, advice));

    /// <summary>
    /// Expands the % specifiers of a setting that will be copied to another systemd unit. Literal percent signs stay escaped.
    /// </summary>
    public string ExpandForUnit(UnitSetting setting) =>
        name.FillForUnit(setting.Value, setting.File, advice => AddNote(setting, advice));

    /// <summary>Splits a setting into words. Specifiers are expanded after splitting, so they cannot add words.</summary>
    public IReadOnlyList<string> Tokens(UnitSetting setting)
    {
        var (tokens, isComplete) = UnitTokenizer.Split(setting.Value);
        if (!isComplete)
        {
            NoteUnclosedQuote(setting);
        }

        return [.. tokens.Select(token => Expand(setting, token))];
    }

    public void NoteUnclosedQuote(UnitSetting setting) =>
        AddNote(setting, "has an unclosed quote; systemd ignores the rest of the line, and so does the import");

    /// <summary>
    /// Reads a quantity, such as a size or duration. An invalid value is skipped and reported to the user. Returns null for
    /// <c>infinity</c>.
    /// </summary>
    /// <param name="read">Converts the text; returns null if it is invalid.</param>
    /// <param name="keys">Alternative names of the same setting.</param>
    public string? Amount(Func<string, string?> read, params string[] keys)
    {
        if (Text(keys) is not { } text || text == "infinity")
        {
            return null;
        }

        var amount = read(text);
        if (amount is null)
        {
            AddNote(Take(keys)[^1], $"'{Model.Clip.To(text, 64)}' has no equivalent in pryvd, and was skipped");
        }

        return amount;
    }

    public void AddNote(string key, string advice)
    {
        if (all.LastOrDefault(setting => setting.Key == key) is { } at)
        {
            AddNote(at, advice);
        }
    }

    /// <summary>
    /// Adds a message for the user about a whole section of the unit file. The message refers to the section's first line.
    /// </summary>
    public void NoteSection(string section, string advice) =>
        AddNote(all.First(setting => setting.Section == section) with { Key = section }, advice);

    public void AddNote(UnitSetting at, string advice) => notes.Add(new ImportNote(at.File, at.Line, at.Key, advice));

    /// <summary>
    /// Marks imported keys as unused, so that the user sees the advice on how pryvd differs from systemd for these keys.
    /// </summary>
    public void MarkForAdvice(params string[] keys) => _taken.ExceptWith(keys);

    /// <summary>Tells the user about each key that the import did not use. Keys with the same advice share one message.</summary>
    public void NoteUnusedKeys()
    {
        var unused = all.Where(setting => !_taken.Contains(setting.Key) && setting.Value.Length > 0)
            .Select(setting => (Setting: setting, Advice: UnitAdvice.For(setting.Key)))
            .Where(item => item.Advice is not null);
        foreach (var same in unused.GroupBy(item => (item.Setting.File, item.Advice)))
        {
            notes.Add(
                new ImportNote(
                    same.Key.File,
                    same.First().Setting.Line,
                    string.Join(", ", same.Select(item => item.Setting.Key).Distinct()),
                    same.Key.Advice!
                )
            );
        }
    }
}

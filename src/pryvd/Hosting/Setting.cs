namespace Pryvd.Hosting;

/// <summary>What one source says of one setting.</summary>
/// <param name="Key">As in the file.</param>
/// <param name="Items">One for a text or path; any number for a list; NAME=VALUE for each pair of a map.</param>
public sealed record Setting(string Key, IReadOnlyList<SettingItem> Items);

/// <summary>One value as it was written.</summary>
/// <param name="Text">The value.</param>
/// <param name="Where">For people: file, line and column, or the flag, or the variable.</param>
public sealed record SettingItem(string Text, string Where);

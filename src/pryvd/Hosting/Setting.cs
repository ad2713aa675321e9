namespace Pryvd.Hosting;

/// <summary>The value of one setting from one source.</summary>
/// <param name="Key">The key as in the file.</param>
/// <param name="Items">One for a text or path; any number for a list; NAME=VALUE for each pair of a map.</param>
public sealed record Setting(string Key, IReadOnlyList<SettingItem> Items);

/// <summary>One value as it was written.</summary>
/// <param name="Where">Its origin, for messages: file, line and column, or the flag, or the variable.</param>
public sealed record SettingItem(string Text, string Where);

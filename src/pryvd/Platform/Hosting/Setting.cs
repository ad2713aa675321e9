namespace Pryvd.Hosting;

/// <summary>The value of one setting, as read from a flag, an environment variable or the configuration file.</summary>
/// <param name="Key">The key as written in the file.</param>
/// <param name="Items">One item for a text or path, any number for a list, and NAME=VALUE for each pair of a map.</param>
public sealed record Setting(string Key, IReadOnlyList<SettingItem> Items);

/// <summary>One value as it was written.</summary>
/// <param name="Where">
/// The origin of the value, for error messages: a file with line and column, a command-line flag, or an environment variable.
/// </param>
public sealed record SettingItem(string Text, string Where);

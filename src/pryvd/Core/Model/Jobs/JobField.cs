using System.Globalization;
using Pryvd.Model.Components;

namespace Pryvd.Model.Jobs;

/// <summary>
/// A typed entry of <see cref="Job.Values"/>. A missing entry is read as an empty string, and writing an empty string removes the
/// entry.
/// </summary>
public sealed class JobField<T>(string key, Func<string, T> parse, Func<T, string> format)
{
    public string Key => key;

    public T Parse(string text) => parse(text);

    public string Format(T value) => format(value);
}

/// <summary>
/// Factory methods for job fields. The keys and serialized values must never change, because the API exposes them and a node of
/// another version may continue the job.
/// </summary>
public static class JobField
{
    /// <summary>Declares a text field. An empty string is not stored.</summary>
    public static JobField<string> Text(string key) => new(key, text => text, text => text);

    /// <summary>Declares a boolean field. The value false is not stored.</summary>
    public static JobField<bool> Flag(string key) => new(key, text => text.Length > 0, isSet => isSet ? "yes" : "");

    /// <summary>
    /// Declares an integer field that reads as 0 when missing. Use <see cref="OptionalInteger"/> to distinguish a missing value
    /// from 0.
    /// </summary>
    public static JobField<long> Integer(string key) => new(key, text => ParseInteger(text) ?? 0, FormatInteger);

    /// <summary>Declares an optional integer field. A null value is not stored.</summary>
    public static JobField<long?> OptionalInteger(string key) =>
        new(key, ParseInteger, number => number is null ? "" : FormatInteger(number.Value));

    /// <summary>Declares a duration field, stored in whole milliseconds. A missing entry is read as zero.</summary>
    public static JobField<TimeSpan> Duration(string key) =>
        new(key, text => TimeSpan.FromMilliseconds(ParseInteger(text) ?? 0), time => FormatInteger((long)time.TotalMilliseconds));

    /// <summary>Declares an optional integer field. A null value is not stored.</summary>
    public static JobField<InstanceId?> Instance(string key) => new(key, ParseInstance, instance => instance?.ToString() ?? "");

    /// <summary>Declares a field with a list of strings, which must not contain spaces. An empty list is not stored.</summary>
    public static JobField<IReadOnlyList<string>> List(string key) => new(key, ParseList, items => string.Join(' ', items));

    /// <summary>Declares a field with a list of instance ids. An empty list is not stored.</summary>
    public static JobField<IReadOnlyList<InstanceId>> InstanceList(string key) =>
        new(key, ParseInstances, instances => string.Join(' ', instances));

    private static long? ParseInteger(string text) =>
        long.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static string FormatInteger(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static InstanceId? ParseInstance(string text) => InstanceId.TryParse(text, out var instance) ? instance : null;

    private static string[] ParseList(string text) => text.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private static InstanceId[] ParseInstances(string text) =>
        [.. ParseList(text).Select(name => ParseInstance(name) ?? throw new FormatException($"'{name}' is not an instance"))];
}

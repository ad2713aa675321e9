using System.Text.Json;
using Pryvd.Model.Rows;

namespace Pryvd.Model.Fields;

/// <summary>How one kind of value is written in component files, and how it is stored.</summary>
internal abstract class Form<T>
{
    /// <summary>What files may say.</summary>
    public abstract Shape Shape { get; }

    /// <param name="node">Of the right shape.</param>
    public abstract T Read(YamlNode node);

    public abstract YamlNode Write(T value);

    public abstract T Load(RowReader row, string name);

    public abstract void Store(CanonicalJson row, string name, T value);

    /// <param name="standard">What holds where the file says nothing of it, or of a part of it.</param>
    public virtual T Read(YamlNode node, T standard) => Read(node);

    /// <summary>Null where the standard says the same.</summary>
    public virtual YamlNode? Write(T value, T standard) => IsSame(value, standard) ? null : Write(value);

    public virtual bool IsSame(T one, T other) => EqualityComparer<T>.Default.Equals(one, other);

    /// <summary>The version of the command set that nodes need for what is stored here; the newest for what no release has had.</summary>
    public virtual uint Needs(JsonElement stored, uint newest) => 1;
}

/// <summary>One word, number or text.</summary>
internal sealed class WordForm<T>(Shape shape, Func<string, T> read, Func<T, string> write, Func<RowReader, string, T> load, Action<CanonicalJson, string, T> store) : Form<T>
{
    /// <summary>Whether files have it without quotes, whatever it looks like.</summary>
    public bool IsPlain { get; init; }

    /// <summary>The words that releases know, where there are some to choose from.</summary>
    public KnownWords? Known { get; init; }

    public override Shape Shape => shape;

    public override T Read(YamlNode node) => read(((YamlText)node).Value);

    public override YamlNode Write(T value) => new YamlText(default, write(value), IsPlain);

    public override T Load(RowReader row, string name) => load(row, name);

    public override void Store(CanonicalJson row, string name, T value) => store(row, name, value);

    public override uint Needs(JsonElement stored, uint newest) => Known?.Needs(stored.GetString() ?? "", newest) ?? 1;
}

/// <summary>Words by the release since which nodes know them. What is not named here needs the newest.</summary>
/// <param name="first">Since 0.1.</param>
/// <param name="second">Since 0.2.</param>
/// <param name="third">Since 0.3.</param>
/// <param name="fourth">Since 0.4.</param>
internal sealed class KnownWords(string first, string second = "", string third = "", string fourth = "")
{
    private readonly string[][] _releases = [first.Split(' '), second.Split(' '), third.Split(' '), fourth.Split(' ')];

    public uint Needs(string word, uint newest) => Array.FindIndex(_releases, words => words.Contains(word, StringComparer.Ordinal)) is >= 0 and var release ? (uint)release + 1 : newest;
}

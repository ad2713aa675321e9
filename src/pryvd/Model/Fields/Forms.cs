using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Model.Fields;

/// <summary>The codecs for the basic value types of a spec.</summary>
internal static class Forms
{
    private const int BytesPerMb = 1 << 20;

    public static readonly Form<string> Word = Text("a word");

    public static readonly Form<bool> Flag = new WordForm<bool>(new FlagShape(), text => text == "true", flag => flag ? "true" : "false", (row, name) => row.Flag(name), (row, name, flag) => row.Flag(name, flag)) { IsPlain = true };

    /// <summary>Stored only as a flag that says whether anything is rolled back.</summary>
    public static readonly Form<ComesBack> ComesBack = new WordForm<ComesBack>(
        new EitherShape(new FlagShape(), new WordShape(["data"])),
        text => text switch { "data" => Components.ComesBack.Data, "true" => Components.ComesBack.Version, _ => Components.ComesBack.Nothing },
        back => back switch { Components.ComesBack.Data => "data", Components.ComesBack.Version => "true", _ => "false" },
        (row, name) => row.Flag(name) ? Components.ComesBack.Version : Components.ComesBack.Nothing,
        (row, name, back) => row.Flag(name, back != Components.ComesBack.Nothing)) { IsPlain = true };

    /// <summary>A duration in milliseconds.</summary>
    public static readonly Form<int> Time = Amount(new TimeShape(), text => Quantities.TryMilliseconds(text, out var ms) ? ms : 0, Quantities.Time);

    /// <summary>A duration in milliseconds: null if unspecified, 0 for <c>none</c>.</summary>
    public static readonly Form<int?> TimeOrNone = new WordForm<int?>(
        new EitherShape(new TimeShape(), new WordShape(["none"])),
        text => Quantities.TryMilliseconds(text, out var ms) ? ms : 0,
        ms => ms is null or 0 ? "none" : Quantities.Time(ms.Value),
        (row, name) => row.IsNull(name) ? null : row.Int(name),
        (row, name, ms) => _ = ms is { } some ? row.Number(name, some) : row.Null(name));

    /// <summary>CPU in millicores.</summary>
    public static readonly Form<int> Cpu = Amount(
        new CpuShape(), text => Quantities.TryCpuMillis(text, out var cpu) ? cpu : 0, millis => millis % 1_000 == 0 ? Plain(millis / 1_000) : $"{Plain(millis)}m");

    /// <summary>Memory in mebibytes, rounded up.</summary>
    public static readonly Form<int> Memory = Amount(
        new SizeShape(), text => (int)Math.Min((Bytes(text) + BytesPerMb - 1) / BytesPerMb, int.MaxValue), mebibytes => Quantities.Size((long)mebibytes * BytesPerMb));

    public static readonly Form<long> Size = new WordForm<long>(new SizeShape(), Bytes, Quantities.Size, (row, name) => row.Number(name), (row, name, bytes) => row.Number(name, bytes));

    public static readonly Form<int> Mode = new WordForm<int>(
        new ModeShape(),
        text => FileSpec.ReadMode(text) ?? FileSpec.DefaultMode,
        FileSpec.TextOf,
        (row, name) => FileSpec.ReadMode(row.Text(name)) ?? throw new RowDamageException("mode of a file"),
        (row, name, mode) => row.Text(name, FileSpec.TextOf(mode)));

    /// <summary>An executable and its arguments.</summary>
    public static readonly Form<IReadOnlyList<string>> Arguments = new TextsForm(
        new EitherShape(new CommandShape(), new ListShape(Word.Shape, "a list of program and arguments, such as [./core, --port, \"${PRYVD_PORT_HTTP}\"]"))) { IsCommand = true };

    /// <summary>A single string or a list of strings.</summary>
    public static readonly Form<IReadOnlyList<string>> Texts = new TextsForm(new EitherShape(new TextShape("a text"), new ListShape(new TextShape("a text"), "a list of texts"))) { IsShort = true };

    public static Form<string> Text(string meaning) =>
        new WordForm<string>(new TextShape(meaning), text => text, text => text, (row, name) => row.Text(name), (row, name, text) => row.Text(name, text));

    public static Form<IReadOnlyList<string>> Words(string meaning) => new TextsForm(new EitherShape(Word.Shape, new ListShape(Word.Shape, meaning)));

    public static Form<int> Number(int least, int most) => Amount(new NumberShape(least, most), Whole, Plain);

    /// <summary>An optional value. An absent value is stored as JSON null.</summary>
    public static Form<int?> NumberOrNone(int least, int most) => new WordForm<int?>(
        new NumberShape(least, most),
        text => Whole(text),
        number => Plain(number ?? 0),
        (row, name) => row.IsNull(name) ? null : row.Int(name),
        (row, name, number) => _ = number is { } some ? row.Number(name, some) : row.Null(name));

    /// <inheritdoc cref="NumberOrNone"/>
    public static Form<string?> TextOrNone() => new WordForm<string?>(
        Word.Shape, text => text, text => text ?? "", (row, name) => row.IsNull(name) ? null : row.Text(name), (row, name, text) => _ = text is null ? row.Null(name) : row.Text(name, text));

    /// <param name="first">Words that 0.1 knows.</param>
    /// <param name="second">Words that 0.2 knows, too.</param>
    /// <param name="third">Words that 0.3 knows, too.</param>
    /// <param name="fourth">Words that 0.4 knows, too.</param>
    public static Form<T> Choice<T>(string first = "", string second = "", string third = "", string fourth = "")
        where T : struct, Enum => new WordForm<T>(
            new WordShape(ComponentWords.All<T>()),
            text => ComponentWords.TryParse<T>(text, out var value) ? value : default,
            ComponentWords.WordOf,
            (row, name) => row.Choice<T>(name),
            (row, name, value) => row.Text(name, ComponentWords.WordOf(value))) { Known = new KnownWords(first, second, third, fourth) };

    private static WordForm<int> Amount(Shape shape, Func<string, int> read, Func<int, string> write) => new(shape, read, write, (row, name) => row.Int(name), (row, name, number) => row.Number(name, number));

    private static int Whole(string text) => NumberShape.TryRead(text, out var value) ? (int)value : 0;

    private static long Bytes(string text) => Quantities.TryBytes(text, out var bytes) ? bytes : 0;

    private static string Plain(int number) => number.ToString(CultureInfo.InvariantCulture);
}

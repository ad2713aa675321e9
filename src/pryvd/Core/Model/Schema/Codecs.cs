using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Model.Schema;

/// <summary>The codecs for the basic value types of a spec.</summary>
internal static class Codecs
{
    private const int BytesPerMb = 1 << 20;

    public static readonly FieldCodec<string> Word = Text("a word");

    public static readonly FieldCodec<bool> Flag = new ScalarCodec<bool>(
        new BooleanSchema(),
        text => BooleanSchema.Read(text) == true,
        flag => flag ? "true" : "false",
        (row, name) => row.Flag(name),
        (row, name, flag) => row.Flag(name, flag)
    )
    {
        IsPlain = true,
    };

    /// <summary>A flag, or null if the key is absent.</summary>
    public static readonly FieldCodec<bool?> OptionalFlag = new ScalarCodec<bool?>(
        new BooleanSchema(),
        text => BooleanSchema.Read(text),
        flag => flag == true ? "true" : "false",
        (row, name) => row.IsNull(name) ? null : row.Flag(name),
        (row, name, flag) => _ = flag is { } some ? row.Flag(name, some) : row.Null(name)
    )
    {
        IsPlain = true,
    };

    /// <summary>
    /// Reads and writes the 'rollback' key: true, false or 'data'. This JSON field stores only whether rollback is on, not
    /// whether it includes the data.
    /// </summary>
    public static readonly FieldCodec<RollbackScope> Rollback = new ScalarCodec<RollbackScope>(
        new EitherSchema(new BooleanSchema(), new KeywordSchema(["data"])),
        text =>
            text switch
            {
                "data" => Components.RollbackScope.Data,
                _ when BooleanSchema.Read(text) == true => Components.RollbackScope.Version,
                _ => Components.RollbackScope.Nothing,
            },
        scope =>
            scope switch
            {
                Components.RollbackScope.Data => "data",
                Components.RollbackScope.Nothing => "false",
                _ => "true",
            },
        (row, name) => row.Flag(name) ? Components.RollbackScope.Default : Components.RollbackScope.Nothing,
        (row, name, scope) => row.Flag(name, scope != Components.RollbackScope.Nothing)
    )
    {
        IsPlain = true,
    };

    /// <summary>A duration in milliseconds.</summary>
    public static readonly FieldCodec<int> Time = Amount(
        new DurationSchema(),
        text => Quantities.TryMilliseconds(text, out var ms) ? ms : 0,
        Quantities.Time
    );

    /// <summary>The interval of a standby in milliseconds: null if unspecified, 0 for <c>none</c>, or <c>continuous</c>.</summary>
    public static readonly FieldCodec<int?> StandbyInterval = new ScalarCodec<int?>(
        new EitherSchema(new DurationSchema(), new KeywordSchema(["none", Standbys.ContinuousWord])),
        text =>
            text switch
            {
                Standbys.ContinuousWord => Standbys.Continuous,
                _ => Quantities.TryMilliseconds(text, out var ms) ? ms : 0,
            },
        ms =>
            ms switch
            {
                null or 0 => "none",
                Standbys.Continuous => Standbys.ContinuousWord,
                _ => Quantities.Time(ms.Value),
            },
        (row, name) => row.IsNull(name) ? null : row.Int(name),
        (row, name, ms) => _ = ms is { } some ? row.Number(name, some) : row.Null(name)
    );

    /// <summary>A duration in milliseconds, or null if the key is absent.</summary>
    public static readonly FieldCodec<int?> OptionalTime = new ScalarCodec<int?>(
        new DurationSchema(),
        text => Quantities.TryMilliseconds(text, out var ms) ? ms : 0,
        ms => Quantities.Time(ms ?? 0),
        (row, name) => row.IsNull(name) ? null : row.Int(name),
        (row, name, ms) => _ = ms is { } some ? row.Number(name, some) : row.Null(name)
    );

    /// <summary>CPU in millicores.</summary>
    public static readonly FieldCodec<int> Cpu = Amount(
        new CpuSchema(),
        text => Quantities.TryCpuMillis(text, out var cpu) ? cpu : 0,
        millis => millis % 1_000 == 0 ? FormatInt(millis / 1_000) : $"{FormatInt(millis)}m"
    );

    /// <summary>Memory in mebibytes, rounded up.</summary>
    public static readonly FieldCodec<int> Memory = Amount(
        new SizeSchema(),
        text => (int)Math.Min((Bytes(text) + BytesPerMb - 1) / BytesPerMb, int.MaxValue),
        mebibytes => Quantities.Size((long)mebibytes * BytesPerMb)
    );

    public static readonly FieldCodec<long> Size = new ScalarCodec<long>(
        new SizeSchema(),
        Bytes,
        Quantities.Size,
        (row, name) => row.Number(name),
        (row, name, bytes) => row.Number(name, bytes)
    );

    public static readonly FieldCodec<int> Mode = new ScalarCodec<int>(
        new FileModeSchema(),
        text => FileSpec.ParseMode(text) ?? FileSpec.DefaultMode,
        FileSpec.FormatMode,
        (row, name) => FileSpec.ParseMode(row.Text(name)) ?? throw new RowDamageException("mode of a file"),
        (row, name, mode) => row.Text(name, FileSpec.FormatMode(mode))
    );

    /// <summary>An executable and its arguments.</summary>
    public static readonly FieldCodec<IReadOnlyList<string>> Arguments = new StringListCodec(
        new EitherSchema(
            new CommandSchema(),
            new ListSchema(Word.Schema, "a list of program and arguments, such as [./core, --port, \"${PRYVD_PORT_HTTP}\"]")
        )
    )
    {
        IsCommand = true,
    };

    /// <summary>A single string or a list of strings.</summary>
    public static readonly FieldCodec<IReadOnlyList<string>> Strings = new StringListCodec(
        new EitherSchema(new StringSchema("a text"), new ListSchema(new StringSchema("a text"), "a list of strings"))
    )
    {
        WritesSingleAsScalar = true,
    };

    public static FieldCodec<string> Text(string meaning) =>
        new ScalarCodec<string>(
            new StringSchema(meaning),
            text => text,
            text => text,
            (row, name) => row.Text(name),
            (row, name, text) => row.Text(name, text)
        );

    public static FieldCodec<IReadOnlyList<string>> WordList(string meaning) =>
        new StringListCodec(new EitherSchema(Word.Schema, new ListSchema(Word.Schema, meaning)));

    public static FieldCodec<int> Number(int min, int max) => Amount(new NumberSchema(min, max), ParseInt, FormatInt);

    /// <summary>An optional value. An absent value is stored as JSON null.</summary>
    public static FieldCodec<int?> NumberOrNone(int min, int max) =>
        new ScalarCodec<int?>(
            new NumberSchema(min, max),
            NumberSchema.Read,
            number => FormatInt(number ?? 0),
            (row, name) => row.IsNull(name) ? null : row.Int(name),
            (row, name, number) => _ = number is { } some ? row.Number(name, some) : row.Null(name)
        );

    /// <inheritdoc cref="NumberOrNone"/>
    public static FieldCodec<string?> TextOrNone() =>
        new ScalarCodec<string?>(
            Word.Schema,
            text => text,
            text => text ?? "",
            (row, name) => row.IsNull(name) ? null : row.Text(name),
            (row, name, text) => _ = text is null ? row.Null(name) : row.Text(name, text)
        );

    /// <summary>Creates the codec for an enum value written as a keyword.</summary>
    /// <param name="released">The keywords of the previous release, separated by spaces. Any other needs the newest cluster version.</param>
    public static FieldCodec<T> Choice<T>(string released = "")
        where T : struct, Enum =>
        new ScalarCodec<T>(
            new KeywordSchema(ComponentEnumNames.All<T>()),
            text => ComponentEnumNames.TryParse<T>(text, out var value) ? value : default,
            ComponentEnumNames.WordOf,
            (row, name) => row.Choice<T>(name),
            (row, name, value) => row.Text(name, ComponentEnumNames.WordOf(value))
        )
        {
            Released = released,
        };

    private static ScalarCodec<int> Amount(ValueSchema schema, Func<string, int> read, Func<int, string> write) =>
        new(schema, read, write, (row, name) => row.Int(name), (row, name, number) => row.Number(name, number));

    private static int ParseInt(string text) => NumberSchema.Read(text) ?? 0;

    private static long Bytes(string text) => Quantities.TryBytes(text, out var bytes) ? bytes : 0;

    private static string FormatInt(int number) => number.ToString(CultureInfo.InvariantCulture);
}

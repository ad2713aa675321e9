using System.Text.Json;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Model.Schema;

/// <summary>Stores each part with the fields of a component, of which those that a part cannot have keep their defaults.</summary>
internal sealed class PartListCodec(RecordCodec<ComponentSpec> table) : FieldCodec<IReadOnlyList<PartSpec>>
{
    private readonly ListCodec<ComponentSpec> _list = new(table, "");

    public override ValueSchema Schema => _list.Schema;

    public override IReadOnlyList<PartSpec> Read(YamlNode node) => ToParts(_list.Read(node));

    public override YamlNode Write(IReadOnlyList<PartSpec> value) => _list.Write(ToComponents(value));

    public override IReadOnlyList<PartSpec> Load(RowReader row, string name) => ToParts(_list.Load(row, name));

    public override void Store(CanonicalJson row, string name, IReadOnlyList<PartSpec> value) =>
        _list.Store(row, name, ToComponents(value));

    public override bool IsSame(IReadOnlyList<PartSpec> one, IReadOnlyList<PartSpec> other) =>
        one.Count == other.Count && (one.SequenceEqual(other) || _list.IsSame(ToComponents(one), ToComponents(other)));

    public override bool IsReleased(JsonElement stored) => _list.IsReleased(stored);

    private static List<PartSpec> ToParts(IReadOnlyList<ComponentSpec> specs) => [.. specs.Select(spec => new PartSpec(spec))];

    private static List<ComponentSpec> ToComponents(IReadOnlyList<PartSpec> parts) =>
        [.. parts.Select(part => new ComponentSpec(part))];
}

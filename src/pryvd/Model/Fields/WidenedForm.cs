using System.Text.Json;
using Pryvd.Model.Rows;

namespace Pryvd.Model.Fields;

/// <summary>A form of which nodes of 0.3 take less. Until 0.6: what they would refuse needs command set 4.</summary>
/// <param name="form">It.</param>
/// <param name="isFormer">Whether they take a stored value, too.</param>
internal sealed class WidenedForm<T>(Form<T> form, Func<JsonElement, bool> isFormer) : Form<T>
{
    public override Shape Shape => form.Shape;

    public override T Read(YamlNode node) => form.Read(node);

    public override T Read(YamlNode node, T standard) => form.Read(node, standard);

    public override YamlNode Write(T value) => form.Write(value);

    public override YamlNode? Write(T value, T standard) => form.Write(value, standard);

    public override T Load(RowReader row, string name) => form.Load(row, name);

    public override void Store(CanonicalJson row, string name, T value) => form.Store(row, name, value);

    public override bool IsSame(T one, T other) => form.IsSame(one, other);

    public override uint Needs(JsonElement stored, uint newest) => Math.Max(form.Needs(stored, newest), isFormer(stored) ? 1u : 4u);
}

internal static class WidenedForms
{
    /// <summary>Makes numbers above the old limit require the newest command set.</summary>
    /// <param name="form">The codec for the number.</param>
    /// <param name="former">The highest value that nodes of 0.3 accept.</param>
    public static Form<int> UpTo(this Form<int> form, int former) => new WidenedForm<int>(form, stored => stored.GetInt64() <= former);
}

using System.Globalization;
using System.Text;
using Pryvd.Model.Components;

namespace Pryvd.Model.Rows;

/// <summary>Serializes a row of the 'specs' table, which stores older component specs that assignments still use.</summary>
public static class SpecRow
{
    public static string Key(string component, long version) =>
        string.Create(CultureInfo.InvariantCulture, $"{component}:{version}");

    public static byte[] Write(ComponentSpec spec) => Encoding.UTF8.GetBytes(SpecJson.Write(spec));
}

using System.Globalization;
using System.Text;
using Pryvd.Model.Components;

namespace Pryvd.Model.Rows;

/// <summary>A row of table specs: an older spec of a component that some assignment still uses.</summary>
public static class SpecRow
{
    public static string Key(string component, long version) =>
        string.Create(CultureInfo.InvariantCulture, $"{component}:{version}");

    public static byte[] Write(ComponentSpec spec) => Encoding.UTF8.GetBytes(SpecJson.Write(spec));
}

using System.Globalization;

namespace Pryvd.Model.Networking;

/// <summary>An IPv4 address. The default value, 0.0.0.0, stands for no address.</summary>
public readonly record struct Ipv4(uint Value)
{
    /// <summary>Parses four decimal numbers in canonical form. Returns null for any other text.</summary>
    public static Ipv4? Parse(string text)
    {
        var (parts, value) = (text.Split('.'), 0u);
        foreach (var part in parts)
        {
            if (!byte.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            {
                return null;
            }

            value = (value << 8) | number;
        }

        var address = new Ipv4(value);
        return address.ToString() == text ? address : null;
    }

    /// <summary>Whether both addresses have the same prefix of the given length in bits.</summary>
    public bool SharesPrefix(Ipv4 other, int bits) => bits == 0 || (Value ^ other.Value) >> (32 - bits) == 0;

    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Value >> 24}.{(Value >> 16) & 255}.{(Value >> 8) & 255}.{Value & 255}");
}

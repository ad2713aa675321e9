using System.Net;

namespace Pryvd.Model.Networking;

/// <summary>An address or a network, as the proxy's configuration has it.</summary>
internal static class AddressRange
{
    /// <summary>.NET also reads 10.1, 0x0a.0.0.1 and 010.0.0.1 as addresses, and accepts a zone or brackets. nginx does not.</summary>
    public static bool IsValid(string text)
    {
        var address = text.Split('/')[0];
        return IPAddress.TryParse(address, out var parsed)
            && (address == text || IPNetwork.TryParse(text, out _))
            && text.All(character => char.IsAsciiHexDigit(character) || character is '.' or ':' or '/')
            && (address.Contains(':') || parsed.ToString() == address);
    }
}

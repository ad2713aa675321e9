using System.Runtime.InteropServices;

namespace Pryvd.Guard.Units;

/// <summary>A short-lived connection to systemd over the system bus, for use by one thread.</summary>
internal sealed class SystemBus : IDisposable
{
    private const string Systemd = "org.freedesktop.systemd1";
    private const string ManagerPath = "/org/freedesktop/systemd1";
    private const string ManagerType = Systemd + ".Manager";
    private const ulong CallTimeoutMicroseconds = 3_000_000;

    private static readonly HashSet<string> _unreachableErrors =
    [
        .. new[] { "NoReply", "Timeout", "TimedOut", "Disconnected", "NoServer", "NameHasNoOwner", "ServiceUnknown" }.Select(
            word => "org.freedesktop.DBus.Error." + word
        ),
    ];

    private readonly nint _bus;

    private SystemBus(nint bus) => _bus = bus;

    /// <exception cref="GuardException">This machine has no systemd or no system bus.</exception>
    public static SystemBus Open()
    {
        try
        {
            var error = SdBus.Open(out var bus);
            if (error < 0)
            {
                throw new GuardException(UnreachableMessage(Marshal.GetPInvokeErrorMessage(-error)));
            }

            _ = SdBus.SetCallTimeout(bus, CallTimeoutMicroseconds);
            return new SystemBus(bus);
        }
        catch (DllNotFoundException)
        {
            throw new GuardException(UnreachableMessage("libsystemd.so.0 is not installed"));
        }
    }

    /// <summary>Calls a method of systemd's manager.</summary>
    /// <returns>Null on success, otherwise systemd's error.</returns>
    /// <exception cref="SystemdUnresponsiveException">systemd does not answer, or the arguments do not form a valid message.</exception>
    public BusRejection? Call(string member, Action<BusMessage> arguments)
    {
        Require(SdBus.NewCall(_bus, out var message, Systemd, ManagerPath, ManagerType, member), member);
        var fault = default(SdBus.BusError);
        try
        {
            arguments(new BusMessage(message));
            var error = SdBus.Call(_bus, message, 0, ref fault, out var reply);
            if (error < 0)
            {
                return RejectionOf(fault) ?? throw Unreachable(Marshal.GetPInvokeErrorMessage(-error));
            }

            SdBus.Release(reply);
            return null;
        }
        finally
        {
            SdBus.Release(message);
            SdBus.Release(ref fault);
        }
    }

    /// <summary>Returns the D-Bus object path of a systemd unit, whether or not the unit is loaded.</summary>
    public static string PathOf(string unit)
    {
        Require(SdBus.EncodePath(ManagerPath + "/unit", unit, out var path), unit);
        return TakeText(path);
    }

    public string Text(string path, string type, string member)
    {
        var fault = default(SdBus.BusError);
        try
        {
            Require(SdBus.GetText(_bus, Systemd, path, $"{Systemd}.{type}", member, ref fault, out var text), member);
            return TakeText(text);
        }
        finally
        {
            SdBus.Release(ref fault);
        }
    }

    /// <summary>Reads a numeric property.</summary>
    /// <param name="kind">The D-Bus type of the property: 'i', 'u' or 't'.</param>
    public long Number(string path, string type, string member, char kind)
    {
        var fault = default(SdBus.BusError);
        try
        {
            Require(
                SdBus.GetNumber(_bus, Systemd, path, $"{Systemd}.{type}", member, ref fault, (byte)kind, out var number),
                member
            );
            return kind == 't' ? (long)number : (int)number;
        }
        finally
        {
            SdBus.Release(ref fault);
        }
    }

    public void Dispose() => _ = SdBus.Close(_bus);

    /// <exception cref="SystemdUnresponsiveException">The result code of the sd-bus call indicates an error.</exception>
    internal static void Require(int result, string what)
    {
        if (result < 0)
        {
            throw Unreachable($"{what}: {Marshal.GetPInvokeErrorMessage(-result)}");
        }
    }

    private static SystemdUnresponsiveException Unreachable(string reason) => new(UnreachableMessage(reason));

    private static string UnreachableMessage(string reason) =>
        $"systemd cannot be reached on this node: {reason}. Components with 'driver: systemd' need systemd as the init "
        + "system, and the package dbus. Install them, or use 'driver: process'.";

    // Classifies a D-Bus error by its name. Only the name shows whether systemd is missing, timed out or rejected the request.
    private static BusRejection? RejectionOf(SdBus.BusError fault)
    {
        var name = Marshal.PtrToStringUTF8(fault.Name) ?? "";
        var message = Marshal.PtrToStringUTF8(fault.Message) ?? "";
        if (name.Length == 0)
        {
            return null;
        }

        if (name.StartsWith("System.Error.", StringComparison.Ordinal) || _unreachableErrors.Contains(name))
        {
            throw Unreachable(message);
        }

        return new BusRejection(name, message);
    }

    private static string TakeText(nint text)
    {
        var taken = Marshal.PtrToStringUTF8(text) ?? "";
        SdBus.Free(text);
        return taken;
    }
}

/// <summary>The error with which systemd rejected a request.</summary>
internal sealed record BusRejection(string Name, string Message)
{
    public bool IsUnitExists => Name == "org.freedesktop.systemd1.UnitExists";
}

/// <summary>Thrown when systemd does not answer. The request may have been executed, or may still be executed later.</summary>
internal sealed class SystemdUnresponsiveException(string message) : GuardException(message);

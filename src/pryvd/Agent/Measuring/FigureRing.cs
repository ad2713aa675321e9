namespace Pryvd.Agent.Measuring;

/// <summary>
/// The history of one metric: samples of the last hour and averages of the last day. Each value is stored as the upper two bytes
/// of a float, which is accurate to half a percent. Times are step numbers since 1970.
/// </summary>
internal sealed class FigureRing
{
    /// <summary>Number of ten-second steps in an hour.</summary>
    public const int StepsOfHour = 360;

    /// <summary>Number of five-minute steps in a day.</summary>
    public const int StepsOfDay = 288;

    public const int Bytes = (StepsOfHour + StepsOfDay) * sizeof(ushort);

    public const int InLong = 30;

    /// <summary>The value returned for a step without a sample.</summary>
    public const float Unknown = -1;

    private const ushort Nothing = ushort.MaxValue;

    private readonly ushort[] _hour = new ushort[StepsOfHour];
    private readonly ushort[] _day = new ushort[StepsOfDay];

    public FigureRing()
    {
        Array.Fill(_hour, Nothing);
        Array.Fill(_day, Nothing);
    }

    public bool IsEmpty => !_day.AsSpan().ContainsAnyExcept(Nothing);

    /// <summary>
    /// Clears the steps between two times, so that old values do not appear as new ones. Also handles a clock that was set back.
    /// </summary>
    public void Move(long from, long to)
    {
        Clear(_hour, from, to);
        Clear(_day, from / InLong, to / InLong);
    }

    public void Set(long now, double value)
    {
        _hour[now % StepsOfHour] = Pack(value);
        _day[now / InLong % StepsOfDay] = Pack(MeanOf(now / InLong * InLong, now));
    }

    public float Last(long now) => Unpack(_hour[now % StepsOfHour]);

    /// <summary>Returns the values oldest first.</summary>
    public IEnumerable<float> Hour(long now) => Read(_hour, now);

    /// <inheritdoc cref="Hour"/>
    public IEnumerable<float> Day(long now) => Read(_day, now / InLong);

    public void Write(BinaryWriter file)
    {
        Array.ForEach(_hour, file.Write);
        Array.ForEach(_day, file.Write);
    }

    public static FigureRing Read(BinaryReader file)
    {
        var ring = new FigureRing();
        foreach (var steps in (ushort[][])[ring._hour, ring._day])
        {
            for (var step = 0; step < steps.Length; step++)
            {
                steps[step] = file.ReadUInt16();
            }
        }

        return ring;
    }

    private double MeanOf(long first, long last)
    {
        var (sum, count) = (0.0, 0);
        for (var step = first; step <= last; step++)
        {
            if (Last(step) is >= 0 and var value)
            {
                (sum, count) = (sum + value, count + 1);
            }
        }

        return sum / count;
    }

    private static void Clear(ushort[] steps, long from, long to)
    {
        var (first, last) = (Math.Min(from, to) + 1, Math.Max(from, to));
        for (var step = Math.Max(first, last - steps.Length + 1); step <= last; step++)
        {
            steps[step % steps.Length] = Nothing;
        }
    }

    private static IEnumerable<float> Read(ushort[] steps, long now) => Enumerable.Range(1, steps.Length).Select(after => Unpack(steps[(now + after) % steps.Length]));

    private static ushort Pack(double value) => (ushort)((BitConverter.SingleToUInt32Bits((float)Math.Max(0, value)) + 0x8000) >> 16);

    private static float Unpack(ushort value) => value == Nothing ? Unknown : BitConverter.UInt32BitsToSingle((uint)value << 16);
}

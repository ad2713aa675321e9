namespace Pryvd.Agent.Monitoring;

/// <summary>
/// The history of one metric: the last hour's samples and the last day's averages. To save memory, only the upper two bytes of
/// each float are stored, which is accurate to half a percent. Times are counted in sampling intervals since 1970.
/// </summary>
internal sealed class MetricRingBuffer
{
    /// <summary>Number of ten-second sampling intervals in an hour.</summary>
    public const int StepsOfHour = 360;

    /// <summary>Number of five-minute sampling intervals in a day.</summary>
    public const int StepsOfDay = 288;

    public const int Bytes = (StepsOfHour + StepsOfDay) * sizeof(ushort);

    public const int ShortStepsPerLongStep = 30;

    /// <summary>The value returned for a time interval without a sample.</summary>
    public const float Unknown = -1;

    private const ushort NoValue = ushort.MaxValue;

    private readonly ushort[] _hour = new ushort[StepsOfHour];
    private readonly ushort[] _day = new ushort[StepsOfDay];

    public MetricRingBuffer()
    {
        Array.Fill(_hour, NoValue);
        Array.Fill(_day, NoValue);
    }

    public bool IsEmpty => !_day.AsSpan().ContainsAnyExcept(NoValue);

    /// <summary>
    /// Clears the buffer slots between two times, so that old values in the ring buffer are not mistaken for new ones. Also
    /// handles a clock that was set back.
    /// </summary>
    public void Advance(long from, long to)
    {
        Clear(_hour, from, to);
        Clear(_day, from / ShortStepsPerLongStep, to / ShortStepsPerLongStep);
    }

    public void Set(long now, double value)
    {
        _hour[now % StepsOfHour] = Pack(value);
        _day[now / ShortStepsPerLongStep % StepsOfDay] = Pack(MeanOf(now / ShortStepsPerLongStep * ShortStepsPerLongStep, now));
    }

    public float Last(long now) => Unpack(_hour[now % StepsOfHour]);

    /// <summary>Returns the values of the last hour, oldest first.</summary>
    public IEnumerable<float> Hour(long now) => Read(_hour, now);

    /// <inheritdoc cref="Hour"/>
    public IEnumerable<float> Day(long now) => Read(_day, now / ShortStepsPerLongStep);

    public void Write(BinaryWriter file)
    {
        Array.ForEach(_hour, file.Write);
        Array.ForEach(_day, file.Write);
    }

    public static MetricRingBuffer Read(BinaryReader file)
    {
        var ring = new MetricRingBuffer();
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
            steps[step % steps.Length] = NoValue;
        }
    }

    private static IEnumerable<float> Read(ushort[] steps, long now) =>
        Enumerable.Range(1, steps.Length).Select(after => Unpack(steps[(now + after) % steps.Length]));

    private static ushort Pack(double value) =>
        (ushort)((BitConverter.SingleToUInt32Bits((float)Math.Max(0, value)) + 0x8000) >> 16);

    private static float Unpack(ushort value) => value == NoValue ? Unknown : BitConverter.UInt32BitsToSingle((uint)value << 16);
}

using System.Text.RegularExpressions;

namespace Millrace.Integration.Sql;

/// <summary>Seeded expressions whose results depend on the time zone or on a collation.</summary>
internal static partial class RandomExpressions
{
    private const int Rounds = 12;

    private const string Times = """
        $z; $z::date; $z::time; $z::timestamp(0); $z::text; $l::timestamptz; $d::timestamptz; $t::text::timestamptz
        $z + $i; $i + $z; $z - $i; $z - $l; $z < $l; $d <= $z; $z > $t; coalesce($l, $z); greatest($d, $z, $l)
        age($z, $z); date_trunc($u, $z); date_trunc($u, $d); date_trunc($u, $l, 'Asia/Tokyo'); date_part($u, $z)
        extract(timezone FROM $z); extract(timezone_hour FROM $z); date_part('timezone_minute', $z)
        extract(epoch FROM $z); extract(dow FROM $z); to_char($z, 'DD HH24:MI'); to_char($z, 'HH TZ tz OF FMOF TZH:TZM')
        to_timestamp($t, 'YYYY-MM-DD HH24:MI'); to_timestamp($t || ' +00', 'YYYY-MM-DD HH24:MI TZH'); to_jsonb($z)
        jsonb_build_object('a', ARRAY[$z]); concat($z); format('%s', $z); ARRAY[$z, $l]::date[]
        ARRAY[$t]::timestamptz[]; array_to_string(ARRAY[$z], ''); $z = ANY(ARRAY[$l]); $d AT TIME ZONE 'Asia/Tokyo'
        make_timestamptz(2024, 3, 10, 2, 30, 0); ($z, $i) OVERLAPS ($z, $i); date_bin('1 day', $z, $t)
        current_setting('timezone'); $z AT TIME ZONE 'AAA-1BBB,M3.5.0,M10.5.0/3'
        """;

    private const string Texts = """
        $s $c < $s; $s >= $s $c; $s $c BETWEEN $s AND $s; greatest($s $c, $s, $s); least($s, $s || $s $c)
        ARRAY[$s $c, $s] < ARRAY[$s, $s]; ($s $c, 1) > ($s, 2); $s $c < ALL(ARRAY[$s, $s]); $s $c = $s
        $s::char(6) $c < $s::char(6); lower($s $c); upper($s $c); initcap($s $c); $s $c ILIKE '%i%'
        repeat('ǆ', 700) || $s $c < repeat('ǆ', 700) || $s; coalesce(NULL, left($s $c, 2)) < $s
        """;

    /// <summary>The days on which the tested zones change their offsets, and some before them.</summary>
    private static readonly string[] Days =
        "02-10 03-09 03-10 03-31 04-01 04-06 04-07 10-05 10-06 10-27 11-02 11-03".Split(' ');

    public static IEnumerable<string> OfTimes(Random random) => Filled(Times, random);

    public static IEnumerable<string> OfTexts(Random random) => Filled(Texts, random);

    /// <summary>A constant of letters that languages order and map in different ways.</summary>
    public static string Text(Random random) =>
        $"'{new string(random.GetItems<char>("aAäÄbchzZiIıİßéΣ1 -_", random.Next(5)))}'";

    /// <summary>A constant without an offset, near a change of summer time.</summary>
    public static string Time(Random random) =>
        $"'2024-{One(random, Days)} {One(random, "00", "01", "02", "03", "05", "06", "07", "15", "23")}:"
        + $"{One(random, "00", "15", "45")}'";

    private static IEnumerable<string> Filled(string forms, Random random) =>
        from form in forms.Split([';', '\n'], StringSplitOptions.TrimEntries)
        from round in Enumerable.Range(0, Rounds)
        select Place().Replace(form, place => Operand(place.Value[1], random));

    private static string Operand(char kind, Random random) => kind switch
    {
        't' => Time(random),
        'z' => $"timestamptz {Time(random)[..^1]}{One(random, "", "Z")}'",
        'l' => $"timestamp {Time(random)}",
        'd' => $"date '2024-{One(random, Days)}'",
        'i' => $"interval '{One(random, "1 day", "24 hours", "1 mon", "1 mon 1 day", "-1 day 90 min", "30 days 1 s")}'",
        'u' => $"'{One(random, "minute", "hour", "day", "week", "month", "year")}'",
        'c' => $"COLLATE \"{One(random, "und", "en-US", "sv", "tr", "cs", "da")}-x-icu\"",
        _ => Text(random),
    };

    private static string One(Random random, params string[] choices) => choices[random.Next(choices.Length)];

    [GeneratedRegex(@"\$[a-z]")]
    private static partial Regex Place();
}

// Runs statements for application.py through JDBC, each in a transaction of its own.
// In: a line with the statement and its parameters. Out: "rows" and the first column, or a SQLSTATE and a message.
// Fields are separated by commas. Texts are in hexadecimal, and "-" is null.

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.HexFormat;

public class Statements {
    public static void main(String[] args) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        try (Connection connection = DriverManager.getConnection(args[0])) {
            connection.setAutoCommit(false); // otherwise the driver repeats a refused statement
            for (String line; (line = input.readLine()) != null; ) {
                System.out.println(run(connection, line.split(",", -1)));
            }
        }
    }

    static String run(Connection connection, String[] fields) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(decode(fields[0]))) {
            for (int i = 1; i < fields.length; i++) {
                statement.setString(i, decode(fields[i]));
            }
            StringBuilder answer = new StringBuilder("rows");
            try (ResultSet rows = statement.executeQuery()) {
                while (rows.next()) {
                    answer.append(',').append(encode(rows.getString(1)));
                }
            }
            connection.commit();
            return answer.toString();
        } catch (SQLException error) {
            connection.rollback();
            return error.getSQLState() + "," + encode(error.getMessage());
        }
    }

    static String decode(String field) {
        return field.equals("-") ? null : new String(HexFormat.of().parseHex(field), UTF_8);
    }

    static String encode(String text) {
        return text == null ? "-" : HexFormat.of().formatHex(text.getBytes(UTF_8));
    }
}
